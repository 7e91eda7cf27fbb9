// Command bench measures what Hone does.
//
// decision: what are decisions worth? A file per part, behind the interface
// part, and a line per measure with --output json. samples: how many samples
// does a strategy save over uniform sampling, in two worlds with a renderer and
// a learner, in process? unseen: and how many where no evaluation samples are
// generated? growing: and how many where rounds grow from a small
// first one? recall: which planted slices does the search find?
// search: how fast is it? holdout: do findings hold up among rows that were not
// searched, and does what they say to expect? determinism: are equal decisions equal to the byte?
// stability: how calmly do mixtures move? Decisions, scenarios, seeds and
// importance weights are the product's own, so that the figures are those of the
// demo but for what storage and transport could add, which is nothing.
//
// real: does a model that is trained on generated samples get better on real data? Three tasks, each
// through a real server; see REAL.md.
//
// accept: the whole demo on fresh seeds, held against what it promises.
//
// dispatch: how many units go through the whole cycle on three nodes, how soon a
// worker has one, how long nobody is served when the leader dies, and what idle
// workers cost? Nodes are processes of their own; the disk's syncs are counted
// before and after each part, as they change from minute to minute.
//
// worker: does a graphics card ever wait for Hone? A batched PyTorch generator under a worker, and
// the same function without Hone, in turn.
//
// loader: how fast does a training read samples from Hone, and the same ones from tars with
// webdataset?
//
// analytics: how fast do outcomes come in over HTTP, and all rows go out as Arrow, beside plain DuckDB in
// process? What do small posts take, alone and beside an analyst's worst query? And with ten million rows
// held, how soon does a worker make what the next ones ask for?
//
// lineage: how soon does a sample lead to what asked for it, among ten million?
//
// schedule: how soon, and at what cost, does a fleet make what it is asked for, beside the least
// that is possible and beside other ways to schedule? Fleets are played in virtual time, with the
// leader's own schedule.
//
// It imports what it measures and guards no invariant of its own. A bench fails
// by exiting with status 1 and one line on stderr.
package main
