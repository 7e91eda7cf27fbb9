package access

import (
	"cmp"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/server/ca"
	"hone/server/httpapi/route"
)

// RecoveryToken is the ID of the derived token with which `hone token recover` creates an operator's token. It can do
// nothing else.
const RecoveryToken = "recovery"

// principal is an authenticated caller. After a failed authentication it has what is known, and no role.
type principal struct {
	api.Caller
	// readOnly is set for the read-only form of a token, and derived for a token that is derived from the CA's key.
	readOnly, derived bool
	// runsGates is set for nodes, gate machines and their gate programs, which read protected datasets.
	runsGates bool
	// used is set for a one-time token with which a node has joined.
	used bool
	// sessionExpiry is when the cookie expires, if the caller sent one instead of a token. It also identifies the
	// session.
	sessionExpiry time.Time
}

// credential is what an open connection depends on.
type credential struct {
	id            string
	sessionExpiry time.Time
	// reader, if set, is a request that must still be allowed to see what it reads (C39).
	reader *request
}

func (p *principal) credential() credential {
	return credential{id: p.TokenID, sessionExpiry: p.sessionExpiry}
}

// derivedToken is a token that every node computes from the CA's key, so it is not stored in the state.
type derivedToken struct {
	role               api.Role
	hash, readOnlyHash [32]byte
}

func derivedTokens(authority *ca.Authority) map[string]derivedToken {
	tokens := map[string]derivedToken{}
	for id, role := range map[string]api.Role{ca.NodeToken: api.RoleNode, RecoveryToken: api.RoleOperator} {
		t := authority.Token(id)
		tokens[id] = derivedToken{role, t.Hash(), t.ReadOnly().Hash()}
	}
	return tokens
}

// authenticate identifies the sender of a request by its token or else its cookie. The reason is "" on success.
func (g *Guard) authenticate(r *http.Request) (principal, reason) {
	if text := bearer(r.Header.Get("Authorization")); text != "" {
		return g.verify(text)
	}
	if cookie, err := r.Cookie(g.cookieName); err == nil {
		return g.verifyCookie(cookie.Value)
	}
	return principal{}, noToken
}

// bearer returns the Hone token in an Authorization header, where it may also be the password of basic
// authentication. Any other credential is meant for a proxy.
func bearer(header string) string {
	scheme, text, _ := strings.Cut(header, " ")
	if strings.EqualFold(scheme, "Basic") {
		pair, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=")) // Arrow's clients omit the padding
		_, text, _ = strings.Cut(string(pair), ":")
	}
	if !api.IsToken(text) {
		return ""
	}
	return text
}

// verify identifies the holder of a token string. The reason is "" on success.
func (g *Guard) verify(text string) (principal, reason) {
	if text == "" {
		return principal{}, noToken
	}

	presented, err := api.ParseToken(text)
	if err != nil {
		return principal{}, invalidToken
	}

	hash := presented.Hash()
	matches := func(stored [32]byte) bool { return subtle.ConstantTimeCompare(hash[:], stored[:]) == 1 }
	if d, ok := g.derived[presented.ID]; ok {
		caller := principal{
			Caller:    api.Caller{Name: "hone:" + presented.ID, Role: d.role},
			derived:   true,
			runsGates: d.role == api.RoleNode,
		}

		if matches(d.readOnlyHash) {
			caller.Role = api.RoleViewer
			caller.readOnly = true
		} else if !matches(d.hash) {
			return principal{}, invalidToken
		}
		return caller, ""
	}

	stored, ok := g.token(presented.ID)
	switch {
	case !ok:
		return principal{Caller: api.Caller{TokenID: presented.ID}}, unknownToken
	case matches(stored.Hash):
		return principalOf(&stored, false)
	case matches(stored.ReadOnlyHash):
		return principalOf(&stored, true)
	}
	return principal{}, invalidToken
}

func (g *Guard) token(id string) (t state.Token, ok bool) {
	g.node.View(func(s *state.State) { t, ok = s.Token(id) })
	return t, ok
}

// principalOf returns the principal of a token whose secret the caller has proved to know. Every token also has a
// read-only form, with a secret of its own and the role viewer; readOnly says that the caller presented that form.
func principalOf(t *state.Token, readOnly bool) (principal, reason) {
	caller := principal{Caller: api.Caller{Name: t.Name, TokenID: t.ID}, readOnly: readOnly, used: t.Holder != ""}
	switch {
	case t.Revoked != nil:
		return caller, revokedToken
	case !t.Active(time.Now().UnixMicro()):
		return caller, expiredToken
	}

	caller.Role = api.Role(t.Role)
	caller.Owners = t.Owners
	caller.runsGates = caller.Role == api.RoleGate
	if readOnly {
		caller.Role = api.RoleViewer
	}
	if t.Expires != 0 {
		caller.Expires = route.ToSecond(time.UnixMicro(t.Expires))
	}
	return caller, ""
}

// hasEnded reports whether a credential has expired, was revoked or signed out, or has lost access to its data.
func (g *Guard) hasEnded(c credential) bool {
	if c.reader != nil && c.reader.lostAccess() {
		return true
	}

	now := time.Now()
	t, known := g.token(c.id)
	if known && !t.Active(now.UnixMicro()) {
		return true
	}

	isCookie := !c.sessionExpiry.IsZero()
	return isCookie && (now.After(c.sessionExpiry) || t.HasSignedOut(c.sessionExpiry.UnixMicro()))
}

// unauthenticated returns the response to a failed authentication. Only the holder of a secret learns that its token
// exists.
func unauthenticated(cause reason) *api.Problem {
	const remedy = "; an operator creates one with hone token create, or with single sign-on run hone login"
	details := map[reason]string{
		noToken:        "this server requires a token: set HONE_TOKEN or HONE_TOKEN_FILE" + remedy,
		expiredToken:   "the token has expired" + remedy,
		revokedToken:   "the token was revoked" + remedy,
		usedToken:      "the token works once, and a node has joined with it" + remedy,
		expiredSession: "the session has expired or was signed out; sign in again",
	}
	return api.NewProblem(http.StatusUnauthorized,
		cmp.Or(details[cause], "the token is not valid on this cluster"+remedy))
}

// replicationTimeout is how long a follower waits for a token that it does not know.
const replicationTimeout = 3 * time.Second

// authenticateCurrent is authenticate for a request that this node serves itself. The leader returns a new token before
// its followers have applied it, so a follower waits for an unknown one.
func (g *Guard) authenticateCurrent(r *http.Request) (principal, reason) {
	deadline := time.Now().Add(replicationTimeout)
	for {
		applied := g.node.Changed()
		caller, authFailure := g.authenticate(r)
		// The leader has every token that was returned, and a node that is still starting does not wait.
		if authFailure != unknownToken || g.leads() || !g.started() || time.Now().After(deadline) {
			return caller, authFailure
		}

		select {
		case <-applied:
		case <-time.After(time.Until(deadline)):
		case <-r.Context().Done():
			return caller, authFailure
		}
	}
}
