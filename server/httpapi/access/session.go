package access

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

const (
	// sessionLifetime limits a browser's session, which is a signed cookie. A browser gets the cookie in exchange for a
	// token, or for a sign-in code: a one-time secret that a token's holder requests, and that lasts for codeLifetime.
	sessionLifetime = 12 * time.Hour
	codeLifetime    = time.Minute
	// maxCodes bounds a token's unused sign-in codes.
	maxCodes = 32
	// maxSignIn is small, because any client may send this body without a token, and memory is reserved for it.
	maxSignIn = 8 << 10
	codePath  = "/v1/session/code"
	ssoPath   = "/v1/sso"
)

// cookieName includes the cluster, because all ports of a host share their cookies.
func cookieName(cluster string) string {
	sum := sha256.Sum256([]byte(cluster))
	return "__Host-hone-" + hex.EncodeToString(sum[:4])
}

// sign returns text with its signature. The key is derived from the CA's, so every node accepts it.
func (g *Guard) sign(text string) string {
	mac := hmac.New(sha256.New, g.cookieKey[:])
	mac.Write([]byte(text))
	return text + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// newCookie returns a cookie whose value is TOKEN_ID.READ_ONLY.EXPIRY.SIGNATURE. Without a caller it deletes the
// cookie. EXPIRY is SECONDS_MICROSECONDS, or only the seconds while some node may not understand more. It also
// identifies the session among those of its token, for signing out.
func (g *Guard) newCookie(caller *principal) http.Cookie {
	cookie := http.Cookie{
		Name:     g.cookieName,
		Path:     "/",
		Secure:   true,
		HttpOnly: true,
		SameSite: http.SameSiteLaxMode,
		MaxAge:   -1,
	}

	if caller != nil {
		expires := time.Now().Add(sessionLifetime)
		text := fmt.Sprintf("%s.%t.%d_%d", caller.TokenID, caller.readOnly, expires.Unix(), expires.Nanosecond()/1000)
		cookie.Value = g.sign(text)
		cookie.MaxAge = int(sessionLifetime.Seconds())
	}
	return cookie
}

// verifyCookie returns the caller that a session cookie stands for, and why it is refused, or "" if it is valid.
func (g *Guard) verifyCookie(value string) (principal, reason) {
	// The parts are TOKEN_ID, READ_ONLY, EXPIRY and SIGNATURE; see newCookie.
	parts := strings.SplitN(value, ".", 4)
	if len(parts) != 4 || !hmac.Equal([]byte(value), []byte(g.sign(strings.Join(parts[:3], ".")))) {
		return principal{}, expiredSession // for example after a change of the CA
	}

	var seconds, micros int64
	_, _ = fmt.Sscanf(parts[2], "%d_%d", &seconds, &micros) // the signature vouches for the form
	expires := time.Unix(seconds, 1000*micros)
	tokenID := parts[0]
	stored, ok := g.token(tokenID)
	if time.Now().After(expires) || stored.HasSignedOut(expires.UnixMicro()) {
		return principal{}, expiredSession
	}
	if !ok {
		return principal{Caller: api.Caller{TokenID: tokenID}, sessionExpiry: expires}, unknownToken
	}

	caller, authFailure := principalOf(&stored, parts[1] == "true")

	// The caller's access ends with the session or the token, whichever is first.
	caller.sessionExpiry = expires
	if stored.Expires == 0 || expires.UnixMicro() < stored.Expires {
		caller.Expires = route.ToSecond(expires)
	}
	return caller, authFailure
}

// codeStore holds the unused sign-in codes, by their hash.
type codeStore struct {
	mu     sync.Mutex
	issued map[[32]byte]signInCode
}

// signInCode is what a code grants until it expires: the rights of a token, or of its read-only form.
type signInCode struct {
	tokenID  string
	readOnly bool
	expires  time.Time
}

// issue returns a new code, or "" if the token has too many.
func (c *codeStore) issue(grant signInCode) string {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	unused := 0
	maps.DeleteFunc(c.issued, func(_ [32]byte, old signInCode) bool { return now.After(old.expires) })

	for _, issued := range c.issued {
		if issued.tokenID == grant.tokenID && issued.readOnly == grant.readOnly {
			unused++
		}
	}

	if unused >= maxCodes {
		return ""
	}
	text := rand.Text()
	c.issued[sha256.Sum256([]byte(text))] = grant
	return text
}

// redeem consumes a code, and reports whether it was valid.
func (c *codeStore) redeem(text string) (signInCode, bool) {
	key := sha256.Sum256([]byte(text))
	c.mu.Lock()
	defer c.mu.Unlock()
	found, ok := c.issued[key]
	delete(c.issued, key)
	return found, ok && time.Now().Before(found.expires)
}

type sessionResponse struct {
	Cookie http.Cookie `header:"Set-Cookie"`
	Body   api.Identity
}

func (c *routes) registerSessions(to huma.API) {
	o := route.Get("/v1/whoami", "whoami",
		"Get the caller, and what its role allows", tag, api.RoleAnyone)
	o.Errors = append(o.Errors, http.StatusUnauthorized)
	route.Add(to, c, c.whoami, o,
		"A caller without a token or a valid session has the role anyone. A token that is not valid gets 401.")

	o = route.Post(codePath, "create-sign-in-code",
		"Create a code with which a browser signs in", tag, api.RoleViewer)
	o.Errors = append(o.Errors, http.StatusTooManyRequests)
	route.Add(to, c, c.createCode, o,
		"The code works once, within a minute. The browser gets the rights of the caller's token.")

	o = route.Post("/v1/session", "sign-in",
		"Exchange a sign-in code or a token for a cookie", tag, api.RoleAnyone)
	o.Description = "The cookie lasts 12 hours, or until its token ends. Every node accepts it."
	o.MaxBodyBytes = maxSignIn
	o.Errors = append(o.Errors, http.StatusUnauthorized)
	huma.Register(to, o, c.signIn)

	o = route.Operation(http.MethodDelete, "/v1/session", "sign-out",
		"End a session, or a token from single sign-on", tag, api.RoleAnyone)
	huma.Register(to, o, c.signOut)

	o = route.Post(ssoPath, "sign-on",
		"Begin or continue single sign-on, which ends with a token", tag, api.RoleAnyone)
	o.MaxBodyBytes = maxSignIn
	o.Errors = append(o.Errors, http.StatusUnauthorized, http.StatusForbidden)
	route.Add(to, c, c.ssoSignOn, o)
}

// whoami describes the caller. It rejects an invalid token, but treats an invalid cookie like none.
func (c *routes) whoami(ctx context.Context, _ *struct{}) (api.Identity, error) {
	r := requestOf(ctx)
	if r.authFailure == unknownToken && !c.guard.started() {
		return api.Identity{}, stillStartingProblem()
	}
	if r.authFailure != "" && r.sentToken {
		r.logOnly = false // so that a token can be tested during a migration
		return api.Identity{}, r.refuseUnlessLogOnly(r.authFailure, "", unauthenticated(r.authFailure))
	}
	return c.guard.identity(r.caller.Caller), nil
}

// identity describes a caller, the server's mode of authentication, and the operations that the caller's role allows.
func (g *Guard) identity(caller api.Caller) api.Identity {
	out := api.Identity{Caller: caller, Authentication: api.AuthenticationEnforced, SingleSignOn: g.SSO != nil}
	if g.Authority == nil {
		out.Authentication = api.AuthenticationOff
		out.SingleUser = g.SingleUser
	} else if g.LogOnly {
		out.Authentication = api.AuthenticationLogged
	}

	for _, o := range g.operations() {
		if allows(caller.Role, o) {
			out.Operations = append(out.Operations, o.OperationID)
		}
	}
	slices.Sort(out.Operations)
	return out
}

// createCode issues a sign-in code with the rights of the caller's token.
func (c *routes) createCode(ctx context.Context, _ *struct{}) (api.SignInCode, error) {
	caller := &requestOf(ctx).caller
	switch {
	case c.guard.Authority == nil:
		return api.SignInCode{}, errNoTokens
	case caller.derived || !caller.sessionExpiry.IsZero(): // otherwise a session could renew itself for ever
		return api.SignInCode{}, route.Forbidden("a sign-in code needs a token from hone token create")
	}

	expires := time.Now().Add(codeLifetime)
	text := c.guard.codes.issue(signInCode{caller.TokenID, caller.readOnly, expires})
	if text == "" {
		return api.SignInCode{}, api.NewProblem(http.StatusTooManyRequests,
			"the token has too many unused sign-in codes; try again in a minute")
	}
	return api.SignInCode{Code: text, Expires: route.ToSecond(expires)}, nil
}

// signIn exchanges a token or a sign-in code, both sent in the field Code, for a session cookie.
func (c *routes) signIn(ctx context.Context, in *route.Body[api.SignIn]) (*sessionResponse, error) {
	g := c.guard
	r := requestOf(ctx)
	if g.Authority == nil {
		return nil, c.Problem(ctx, errNoTokens)
	}

	r.logOnly = false // a sign-in is refused even with Options.LogOnly
	var caller principal
	var authFailure reason
	if api.IsToken(in.Body.Code) {
		caller, authFailure = g.verify(in.Body.Code)
	} else if found, ok := g.codes.redeem(strings.TrimSpace(in.Body.Code)); ok {
		stored, _ := g.token(found.tokenID) // a token outlasts its codes
		caller, authFailure = principalOf(&stored, found.readOnly)
	} else {
		return nil, r.refuseUnlessLogOnly(invalidToken, "", api.NewProblem(http.StatusUnauthorized,
			"this is neither a token nor a current sign-in code; paste the whole token, or run hone open again"))
	}

	// A session needs a stored token that is still usable. So reject one that is derived from the CA's key, and a
	// one-time token with which a node has already joined.
	if authFailure == "" && (caller.derived || caller.used) {
		authFailure = invalidToken
	}
	if authFailure != "" {
		return nil, r.refuseUnlessLogOnly(authFailure, caller.Name, unauthenticated(authFailure))
	}
	return &sessionResponse{g.newCookie(&caller), g.identity(caller.Caller)}, nil
}

// signOut ends the caller's session on all nodes, or revokes the caller's token if it is from single sign-on. It
// deletes the cookie even if that fails.
func (c *routes) signOut(ctx context.Context, _ *struct{}) (_ *sessionResponse, err error) {
	r := requestOf(ctx)
	cookie := c.guard.newCookie(nil)
	command := &state.EndTokens{IDs: []string{r.caller.TokenID}}

	// Name the token in the audit log.
	r.kind = "token"
	r.name = r.caller.Name
	hasSession := !r.caller.sessionExpiry.IsZero()
	if hasSession {
		command.Session = r.caller.sessionExpiry.UnixMicro()
	}

	// The tokens from single sign-on are named after a person. Any other token outlasts a sign-out.
	isSSOToken := strings.HasPrefix(r.caller.Name, state.PersonPrefix) && !r.caller.readOnly
	if hasSession || isSSOToken {
		_, err = c.Node.Propose(ctx, state.Command{EndTokens: command})
	} else if _, hasLeader := c.Node.Leader(); r.authFailure == unknownToken && (!hasLeader || !c.guard.started()) {
		// Without a known token there is nothing to end, but this node's copy of the tokens may be out of date.
		err = errors.New("this node may not know the token yet")
	}

	if err != nil {
		problem := api.NewProblem(http.StatusServiceUnavailable,
			"the cluster could not record the sign-out, so a copy of the cookie or token still works: "+err.Error())
		return nil, huma.ErrorWithHeaders(problem, http.Header{"Set-Cookie": {cookie.String()}})
	}
	return &sessionResponse{cookie, c.guard.identity(api.Caller{Role: api.RoleAnyone})}, nil
}
