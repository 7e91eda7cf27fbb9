// Package runner has the operations on a project folder that need no package of their own. It is not a public API, and
// the flags and the output are in cmd/cli/runcmd. docs/architecture.md draws the packages, and lists the project's files.
//
// [Check] tries a project on a few samples. [Host] and [Produce] lend a project's server and worker to hone make, and
// [Read] lends its data to commands that only read.
//
// # Subpackages
//
// Each imports only from those below it, and the first two do not import each other:
//
//   - experiment: hone run
//   - night: hone night, and the commands that overrule it
//   - userdata: the user's photographs, labels and earlier data
//   - workspace: an open project, with its lock, server and worker
//   - generation: the server, the workers and the campaigns that produce the samples; hone make shares it
//   - training: the training command, and the checks of its data
//   - project: the project's files, their history, and drafts; a worker may import it, so it needs neither cgo nor the
//     server
//   - console: what all of these print
package runner
