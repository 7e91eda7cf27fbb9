// Package projectdraft writes a first project from the command with which a user runs a generator. It guesses from
// names, tests each guess by a call, and leaves what is uncertain as a comment. No run depends on this package.
//
//   - draft.go: the steps
//   - parameter.go, command.go: the values that Hone can set, in files and on the command line
//   - probe.go, probe.py: the flags, files and lines that a Python process uses
//   - plan.go, trial.go: a command with placeholders, and one call of it
//   - count.go, output.go, label*.go: the count and the seed, the output, and the labels
//   - factors.go, ranges.go: the candidates for factors, and the ranges that the generator accepts
//   - effects.go: what a factor does to the labels and the content of the samples
//   - documents.go: the three files
//
// # Failure modes
//
// Calls go through package program, as those of a run do, but publish no file. If none delivers a file, there is no
// draft. If the files give no sample, the draft has a failure. Any other problem becomes a warning, since the user can
// correct a draft. The probe stops Python before it writes outside its private view; for other programs, package
// isolation protects the paths that the command and its scripts name.
package projectdraft
