// Package isolation gives each call of a generator's command a private view of the project, so that no call can change
// the user's files (C42). A call still finds what earlier calls have left, as it would without Hone. The package does not
// interpret the command: it observes what the call has changed. It guards against accidents, and is no security boundary.
//
//   - project.go, turn.go: what calls share, and their exclusive access to it
//   - survey.go: the paths that are isolated, and those that are not
//   - named.go: the paths that the command names
//   - call.go, review.go: the attempts of a call, and whether one counts
//   - trial.go: calls that are observed, and publish nothing
//   - view.go, placed.go: what a view has, and what a call has done with it
//   - overlay.go: a view by a copy-on-write mount, on Linux
//   - copy*.go, events*.go: a view by a copy that calls reuse, on any system
//   - earlier.go, content.go: finding and hiding an earlier output of the generator
//   - publish.go, record.go: the changes that reach the project: new files, and lines of logs
//   - state*.go, versions.go: the changes that reach only later calls
//   - conflict.go: concurrent changes of one file
//   - harm.go: files that a call has moved in from outside its view
//
// # Terms
//
// The project is the working directory. The roots are the project, the folders to which its links lead, and those
// that the command names. A shared path, such as a virtual environment, is not isolated. A hidden path is missing
// from the views, or empty if it is a folder. A version is what calls have made of a user's file.
//
// A call delivers the files that it leaves in {dir}. Paths are absolute, and name the user's file; a view has
// its own file at the same path below a base folder.
//
// # Failure modes
//
// After the first sign of harm, every further call fails with the same error, which says where the files are kept.
// Package rescue covers a call that is interrupted.
package isolation
