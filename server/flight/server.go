package flight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"hone/api"
	"hone/loop"
)

// Queries runs analysts' SQL. Package analytics implements it with a sandboxed instance.
type Queries interface {
	// Records sends all rows as an Arrow stream. Parameters are nil or an Arrow stream of one row.
	Records(ctx context.Context, query string, parameters []byte, to io.Writer) error
	// Shapes returns the result and parameter schemas of queries without running them.
	Shapes(ctx context.Context, queries []string) (columns, parameters []*arrow.Schema, err error)
}

// IsStale reports whether a call has the header consistency=stale, and so may miss the latest changes.
func IsStale(ctx context.Context) bool {
	return slices.Contains(metadata.ValueFromIncomingContext(ctx, "consistency"), "stale")
}

// Options configure a server.
type Options struct {
	Queries Queries
	// Admit authenticates calls. Without it, all are served.
	Admit Admit
	// Catalog is the SQL name of the database that holds all tables.
	Catalog string
	// Version is the program's version.
	Version string
	// Patience is how long a client may go without reading from a result. Default 1 minute.
	Patience time.Duration
	// Logger defaults to none.
	Logger *slog.Logger
}

// maxMessage bounds one client message: a query, or its parameter values.
const maxMessage = 4 << 20

// Serve serves requests until ctx ends, then gives calls in progress shutdownGrace to finish.
func Serve(ctx context.Context, listener net.Listener, o Options) error {
	options := append(o.Admit.interceptors(),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxHeaderListSize(64<<10),
		grpc.MaxConcurrentStreams(64),
		grpc.ConnectionTimeout(10*time.Second))
	server := grpc.NewServer(options...)
	flight.RegisterFlightServiceServer(server, passwordLogin{flightsql.NewFlightServer(newServer(o))})

	// When ctx ends, stop gracefully, and by force if that takes too long.
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		grace := time.AfterFunc(shutdownGrace, server.Stop)
		defer grace.Stop()
		server.GracefulStop()
	})

	if err := server.Serve(listener); err != nil {
		return fmt.Errorf("serve Flight SQL: %w", err)
	}

	// If the shutdown has begun, wait for it to finish.
	if !stop() {
		<-stopped
	}
	return ctx.Err()
}

// shutdownGrace is how long calls may continue after shutdown begins.
const shutdownGrace = 5 * time.Second

// server implements the Flight SQL calls.
type server struct {
	flightsql.BaseServer
	Options
}

func newServer(o Options) *server {
	o.Patience = cmp.Or(o.Patience, time.Minute)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))

	s := &server{Options: o}
	info := maps.Clone(sqlInfo)
	info[flightsql.SqlInfoFlightSqlServerVersion] = o.Version
	for _, id := range absentLimits {
		info[id] = int64(0)
	}
	for id, value := range info {
		if err := s.RegisterSqlInfo(id, value); err != nil {
			panic(err) // a value of an unsupported type
		}
	}
	return s
}

// grpcError converts an error to a gRPC status.
func (s *server) grpcError(err error) error {
	invalid, isInvalid := errors.AsType[*loop.Error](err)
	p, isProblem := errors.AsType[*api.Problem](err)
	switch {
	case err == nil:
		return nil
	case isInvalid:
		return status.Error(codes.InvalidArgument, invalid.Error())
	case isProblem && p.Status == http.StatusInsufficientStorage:
		return status.Error(codes.ResourceExhausted, p.Detail)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	}

	s.Logger.Error("Flight SQL query failed", "error", err)
	return status.Error(codes.Unavailable, err.Error())
}
