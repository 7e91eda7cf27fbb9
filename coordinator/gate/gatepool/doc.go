// Package gatepool runs gates on other machines. It implements both ends of their websocket: the [Pool] on the server
// and the [Machine] behind `hone gate work`.
//
//	coordinator ─▶ Pool ◀═══ websocket ═══▶ Machine ─▶ gate.Stage ─▶ lake: staged bundles in, packs out
//	                └─▶ the server's own gate.Stage
//
// # Where a batch is judged
//
// A batch goes to the least loaded machine that has all gates of its campaign, in the server's version if the server
// has the gate too. If there is no such machine, the server judges the batch. If it lacks a gate as well, the campaign
// waits ([Pool.Capacity]).
//
// # A connection
//
// The leader sends its cluster ID. The machine confirms that its lake belongs to that cluster, and then declares its
// name, slots and gates. The leader sends requests (judge, repack or recheck), and the machine runs them concurrently
// and responds to each. Both send a heartbeat every second. Frames are CBOR; a machine holds no state that matters,
// so any request can be repeated on another. A connection ends with the leader's term, and the machine reconnects to
// the next leader. A machine that stops asks for no more requests and finishes those that it has.
//
// # Failures
//
// If a machine disconnects, is silent, or responds with a result that does not match the request, the batch goes to
// another judge. A batch that takes too long is also sent to another, and the first result counts. An error for a
// delivery, including one that blames its worker, is confirmed by a second judge if there is one. A machine that
// failed where another succeeded is avoided for a while.
//
// Before a result is returned, package audit has other judges check some of its verdicts. A machine with a wrong
// verdict is held through [Leader], and its results are discarded.
//
// # Rules guarded here
//
// C29 (gate machines), C16 (a machine writes final keys, for bytes that it hashed), C17 (the leader confirms that a
// pack exists before it is proposed), C18 (packs of the requested epoch), C9 (a unit whose staged bytes are
// missing gets the response "again").
package gatepool
