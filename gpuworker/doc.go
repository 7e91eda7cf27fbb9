// Package gpuworker implements both ends of the worker websocket: the [Hub] on the server and the [Agent] on a
// GPU machine. The frame format is in gpuworker/wire.
//
//	            Dispatcher, Receiver                       Generator
//	                    ▲                                      ▲
//	coordinator ────── Hub ◀═══ websocket, hone.v1 ═══▶ Agent ─┴─▶ spool (disk)
//	lake ◀──────────────────── PUT samples.tar ──────────┘
//
// A unit is a range of samples that is leased, made and delivered together, and its bundle is the tar archive of those
// samples. A worker has slots, each of which makes one unit at a time. To stage a bundle is to upload it to the
// worker's area of the lake, where the gates read it. The spool is the worker's directory of finished units without a
// verdict.
//
// # A connection
//
// The worker sends a hello with its name, slots, generators and uncommitted units. After the hub's welcome,
// flow control is credit-based: the worker sends one credit for each unit that it can accept. It prefetches
// only shortly before a unit finishes, since another worker might begin the next one sooner. The hub streams
// leases, never more than the credits allow, and sends each round's definition before its first lease. The
// worker expands a unit locally ([hone/loop/space.Sampler], [hone/loop/sample.SampleSeed]), runs a [Generator], writes the bundle and
// its description to the spool directory, stages the bundle and delivers one row per sample. A bundle within
// the hub's size limit is sent inline instead of staged. Everything after generation overlaps with the next
// unit, which an [Ahead] generator already has by then. Units that finish together may be delivered and
// answered as a batch. Each unit gets two responses: staged, and then one of
//
//	committed   the verdicts are durable (I1); the worker forgets the unit
//	again       the bytes were lost; the worker forgets the unit, which is open again
//	refused     the delivery is invalid; likewise
//	later       the outcome is unknown (C10); the worker stages and delivers it again
//
// If the welcome offers direct uploads, the worker requests a target for each staged bundle: a presigned URL, or a
// file in a shared directory. On any failure, including "again" for such a bundle, it stages the bundle through the
// leader instead, and a circuit breaker suspends direct uploads with exponential backoff.
//
// A sample that cannot be made ([Work.Fail]) is delivered as a row with the error and no bytes. A unit is
// reported failed if it cannot be made, if it has such a row and the hub is too old to accept it, or if it has
// only such rows and its generator seems broken. Frames are binary: CBOR maps with integer keys and a version.
// The sample rows of a delivery are an Arrow IPC stream, and units are identified by ID. One goroutine reads
// and one at a time writes, coalescing queued frames into one system call; a peer that does not read is
// disconnected. An idle worker costs the hub one goroutine and a 1 KiB read buffer. Frames are at most 8 MiB; a
// definition is sent in chunks.
//
// # Failover
//
// The agent is given the nodes of a cluster. A follower responds with 307, for the websocket and for staging,
// and the agent follows the redirect. A session ends with its leadership term. If the leader is killed, the
// connection breaks at once and the agent tries the other nodes after a short, jittered backoff. A follower
// holds the request during the election, so the backoff does not delay the failover. A paused or partitioned
// leader only goes silent, so the hub sends a one-way heartbeat every second, and after 1.2 s
// without one the agent asks the other nodes who leads ([api.LeaderWatch]). It disconnects only if another node
// leads, so a slow leader keeps its workers. The agent continues its units and announces them to the next
// leader, which does not lease them to other workers (C2, C9). A leader sends its cluster ID; units made for
// another cluster are returned, not delivered.
//
// # Failure handling
//
// A sample above the size limit fails alone. But a generator whose first three samples are all too large fails its
// unit at once, and the leader pauses the campaign.
//
// The spool is bounded by the free disk (room.go). A worker without room requests no units, and tells the leader, which
// also sizes the worker's units for its disk.
//
// A protocol violation (garbage, an oversized or out-of-order frame, excess credits, another worker's staging
// area, returning a unit that the worker does not have) gets an error frame and closes that connection only. A
// worker that reconnects before its old connection is known to be dead replaces it, identified by a secret in
// its directory; a different worker with the same name is rejected, and retries.
//
// The agent reconnects indefinitely, with jittered exponential backoff, and stages and delivers its spooled
// units again. After a kill at any moment it finds all finished units in the spool directory. A generator that
// panics, hangs, or emits too few, too many or wrong samples fails its unit, not the worker. The
// generator then backs off exponentially, while the worker's slots and credits go to its other generators.
// Credits are not tied to a generator, so the worker parks one unit per slot for a generator in backoff and
// returns any further ones.
//
// If a unit is only interrupted, by a shutdown or by the end of its generator's process, the agent first delivers its
// finished samples as a smaller unit.
//
// If a generator finds that its earlier units may be wrong, as after a failed audit of warm calls, the agent has the
// server withdraw their samples, and returns the current unit (C45).
//
// # Stopping
//
// Shutdown is graceful. When its context is done, an agent requests no more units but finishes and delivers for
// a grace period. It returns a unit as soon as it is clear that the unit cannot finish in time, so that another
// worker makes it. A stopping hub grants no more leases but lets deliveries being judged complete. Units that
// are not committed in time are redelivered after the next start.
//
// # Subpackages
//
// These have no compatibility guarantee.
//
//   - [hone/gpuworker/wire]: the frame format of the worker WebSocket
//   - [hone/gpuworker/gpu]: GPU discovery and health
//   - [hone/gpuworker/assetcache]: the cache of assets on a worker's disk
//
// # Invariants and rules guarded here
//
// C5 (seeds), C9 (two responses; spooled until the last one), C10 (unknown is never
// failure), C16 (a worker names only its own staging area), C19 (staging directly
// or over HTTP; a directory of the worker's own), I1 (what is committed was staged
// before), I5 (a delivery is passed on whatever was leased).
package gpuworker
