// Package webhook announces items that need a user's attention to HTTP endpoints, such as the incoming webhooks of
// chat tools.
//
// There is no queue. The leader compares the current list of items with those that each endpoint has acknowledged,
// which the state records, and sends the difference. So a new leader continues where the last one stopped, an endpoint
// that is down for a week costs no memory, and an item that is resolved in the meantime is not announced. Delivery is
// at least once: if a leader fails between an acknowledgement and its record, that message is sent again.
//
// Each endpoint has its own goroutine, timeout and backoff, and nothing waits for it. Messages are signed as in
// Standard Webhooks. Errors never contain an endpoint's URL, host or response.
//
// # Rules enforced here
//
// C36 (announcements).
package webhook
