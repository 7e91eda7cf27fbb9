// Package gate implements the built-in quality gates and the stage that every sample passes before it counts.
//
// # What it owns
//
// A [Gate] decides whether one sample may count. The [Stage] processes deliveries: it reads a worker's staged bytes,
// trusts none of the worker's claims about them, derives each sample's scenario, seed and importance weight from its
// name, runs the campaign's gates, and writes the accepted samples into packs. Indices and attempts are Apply's
// concern (C10). The stage is stateless apart from caches and the gates' latencies, so it may run on any node
// and more than once. A [Slotted] gate has its own concurrency, shared by priority. [Stage.Repack] rewrites packs
// without running the gates. For gate machines (C29), [Stage.Recheck] gives a second opinion on single samples, and
// [Stage.Verify] checks another stage's result. Imported samples are hashed and packed in the same way, but not judged.
//
// Deliveries of any size stream through the stage in chunks, within [Options.Memory]. The lake gets each sample's
// verified digest with its bytes, so that it need not hash them again.
//
// A [Configurable] gate has parameters. [Stage.Pin] validates them and pins the datasets that they name. The stage
// loads each setup once, in the background, from [References], and caches it; [Stage.Close] stops that. A calibrated
// gate only scores, and [Calibrated] turns its scores into verdicts (C30). [Stage.Inspector] scores a whole set
// of samples against the reference of the gate likeness, for the tilt. It belongs to
// package description, whose cache the gate likeness fills from the images that it decodes.
//
// The gate media, which the server adds to every new campaign, reads clips, volumes and arrays through package
// mediareader. In a campaign that has it, a preview stands in for the image of a sample that has none.
//
// A sample's members are its files, and a bundle is the staged archive of a delivery's samples. A reference is a
// dataset of real or known valid samples. A calibrated gate has checks, each a score with a threshold per stratum (a
// combination of factor levels, by default a class). The thresholds are set from the reference's scores, so that the
// share of valid samples that is rejected stays within the campaign's false-rejection budget.
//
// # Subpackages
//
// These have no compatibility guarantee.
//
//   - [hone/coordinator/gate/gatepool]: both ends of the gate machines' WebSocket: dispatching batches and verifying results
//   - [hone/coordinator/gate/gatepool/audit]: choosing the samples that a second judge checks, and resolving disputes
//
// # Failures
//
// loop.ErrGateLoading means that a delivery must wait for a gate's references. A failed load is retried. A gate
// whose version changed fails to load if it cannot rebuild a threshold that reviewers had set (C30).
//
// Each delivery has its own error, in loop.Judged.Err. loop.ErrStagingGone means that its bytes are missing (C9). A
// *loop.Error means that the worker's claims are false. Any other error is a failure of the stage (a gate that failed
// or panicked, a full disk), and the delivery may be retried. A failure never becomes a rejection: a gate rejects a
// sample only by an explicit verdict. A failed delivery has no rows, but samples of its earlier chunks, which passed
// every gate, may lie unreferenced in packs.
//
// # Invariants and rules guarded here
//
// I7: no generated sample reaches a pack unless it passed every gate of its campaign. C16: final keys name only bytes
// that were rehashed here. C17: packs are durable before a delivery is returned. C5 and C4: seed and scenario are
// derived from the name, never taken from the worker. C27: gates of scope sample, in parallel. C31: nothing that is
// stored describes a protected record; [Stage.NewAudit] returns aggregates only. C28: [Duplicates] stores a fingerprint
// in the sample's row, in the version that the campaign keeps. Without that gate, the stage stores one that only identical
// samples share, if the campaign rejects those.
package gate
