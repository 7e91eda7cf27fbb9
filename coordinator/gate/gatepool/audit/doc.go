// Package audit decides which samples a second judge checks, and who is wrong when two judges disagree (C29). A judge
// is a gate machine or the server. The package does no I/O: the caller passes a function that asks other judges, so
// the gate pool and the cluster simulation run the same code.
//
// # What is judged twice
//
//   - Every rejected sample, by one other machine. So no sample loses an attempt on one machine's verdict alone.
//   - Canaries: a sample that one machine rejected is also shown to the machines that have not rejected anything
//     with that gate recently. A machine that passes everything is therefore caught at the first fault that another
//     machine finds, however rare faults are.
//   - A quarter of a machine's batches number 1, 2, 4 and so on up to 64, and 1 % of all batches in full.
//
// If there is no other machine, the server checks as many of these samples as the caller allows.
//
// # Who is wrong
//
// Both judges are asked twice more. If one contradicts itself, the gate is not deterministic and neither is held.
// Otherwise the server decides, if it has the gates, or else the majority of up to five more machines. In a tie, the
// judge that accepted is wrong if the other accepted any sample of the batch; otherwise the batch is undecided and
// must not be committed.
package audit
