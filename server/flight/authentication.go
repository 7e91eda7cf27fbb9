package flight

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"hone/api"
)

// Admit authenticates a call by its authorization header and the client's address (C33). The returned context ends
// when the credential does, and done is called when the call ends.
type Admit func(ctx context.Context, authorization, client string) (_ context.Context, done func(), err error)

// interceptors apply admit to every call, so that none can be forgotten.
func (admit Admit) interceptors() []grpc.ServerOption {
	if admit == nil {
		return nil
	}

	unary := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		ctx, done, err := admit.call(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		return handle(ctx, request)
	}

	streaming := func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		ctx, done, err := admit.call(stream.Context())
		if err != nil {
			return err
		}
		defer done()
		return handle(server, admittedStream{stream, ctx})
	}
	return []grpc.ServerOption{grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(streaming)}
}

// call admits the call that ctx belongs to, and converts a rejection to a gRPC status.
func (admit Admit) call(ctx context.Context) (context.Context, func(), error) {
	client := ""
	if p, ok := peer.FromContext(ctx); ok {
		client = p.Addr.String()
	}

	ctx, done, err := admit(ctx, authorization(ctx), client)
	if err == nil {
		return ctx, done, nil
	}

	p := api.ProblemFrom(err)
	switch p.Status {
	case http.StatusUnauthorized:
		return nil, nil, status.Error(codes.Unauthenticated,
			p.Detail+"; send it as the password, or as the header authorization: Bearer TOKEN")
	case http.StatusForbidden:
		return nil, nil, status.Error(codes.PermissionDenied, p.Detail)
	default:
		return nil, nil, status.Error(codes.Unavailable, p.Detail)
	}
}

func authorization(ctx context.Context) string {
	if values := metadata.ValueFromIncomingContext(ctx, "authorization"); len(values) > 0 {
		return values[0]
	}
	return ""
}

// admittedStream sends nothing once its credential has ended.
type admittedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s admittedStream) Context() context.Context { return s.ctx }

func (s admittedStream) SendMsg(m any) error {
	if err := s.ctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	return s.ServerStream.SendMsg(m)
}

// passwordLogin serves drivers that only offer a user and a password: it returns the password as the bearer token. The
// interceptor has checked it, unless the server has no tokens.
type passwordLogin struct{ flight.FlightServer }

func (passwordLogin) Handshake(stream flight.FlightService_HandshakeServer) error {
	scheme, token, _ := strings.Cut(authorization(stream.Context()), " ")
	if strings.EqualFold(scheme, "Basic") {
		// The credentials are USER:PASSWORD, with or without padding. Malformed ones yield no token.
		pair, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(token, "="))
		_, token, _ = strings.Cut(string(pair), ":")
	}
	if _, err := api.ParseToken(token); err != nil {
		token = "anybody" // a placeholder, so that a password that is not a token is never echoed
	}
	return stream.SendHeader(metadata.Pairs("authorization", "Bearer "+strings.TrimSpace(token)))
}
