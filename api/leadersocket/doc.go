// Package leadersocket opens a websocket to the leader of a cluster, for workers and gate machines. It tries the
// configured nodes in turn, follows a follower's redirect, and reports when a silent server has lost the leadership.
// [CheckRelease] decides which releases the leader admits. Reconnecting, and the protocol on the socket, are the
// caller's concern.
package leadersocket
