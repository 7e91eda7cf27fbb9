package access

import (
	"log/slog"
	"net"
	"sync"
)

// reason is why a request was refused: a label of the metric, and a value in the log.
type reason string

const (
	noToken        reason = "no_token"
	unknownToken   reason = "unknown_token"
	invalidToken   reason = "invalid_token"
	expiredToken   reason = "expired_token"
	revokedToken   reason = "revoked_token"
	usedToken      reason = "used_token"
	expiredSession reason = "expired_session"
	failedSignOn   reason = "single_sign_on"
	tokenInURL     reason = "token_in_url"
	wrongRole      reason = "role"
	wrongOwner     reason = "owner"
	protectedData  reason = "protected"
	privateData    reason = "private"
)

var reasons = []reason{
	noToken, unknownToken, invalidToken, expiredToken, revokedToken, usedToken, expiredSession,
	failedSignOn, tokenInURL, wrongRole, wrongOwner, protectedData, privateData,
}

// refusal describes a refused request. It has no text that the client chose.
type refusal struct {
	reason reason
	client string
	// token is the token's name and operation the route's ID, where they are known.
	token, operation string
	// allowed is set if the request was served, because refusals are only logged.
	allowed bool
}

// maxDistinct bounds the distinct refusals that are logged per minute, so that clients cannot fill the log.
const maxDistinct = 100

// refusalLog counts refusals. It logs the first of each kind at once, and the number of the others at the next flush.
// They never enter the Raft log.
type refusalLog struct {
	log      *slog.Logger
	repeated repeatCounter[refusal]

	mu    sync.Mutex
	total map[reason]uint64
}

func (l *refusalLog) add(r refusal) {
	if host, _, err := net.SplitHostPort(r.client); err == nil {
		r.client = host
	}

	l.mu.Lock()
	l.total[r.reason]++
	l.mu.Unlock()

	if l.repeated.exceedsLimit(r, maxDistinct) {
		r = refusal{reason: r.reason, client: "others", allowed: r.allowed}
	}
	if l.repeated.isFirst(r) {
		l.write(r, 1)
	}
}

func (l *refusalLog) flush() { l.repeated.flush(l.write) }

func (l *refusalLog) write(r refusal, count uint64) {
	message := "access refused"
	attributes := []any{"reason", r.reason, "requests", count, "client", r.client}
	if r.allowed {
		message = "access would be refused"
	}
	if r.token != "" {
		attributes = append(attributes, "token", r.token)
	}
	if r.operation != "" {
		attributes = append(attributes, "operation", r.operation)
	}
	l.log.Warn(message, attributes...)
}

func (l *refusalLog) totals() map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	totals := make(map[string]uint64, len(reasons))
	for _, r := range reasons {
		totals[string(r)] = l.total[r]
	}
	return totals
}
