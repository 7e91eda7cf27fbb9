// Package project reads a project's folder, which is the working directory, and watches its files.
//
//   - [Open] reads and validates the documents and hone.yaml.
//   - [Sources] tells the user's edits, which start a new experiment, from the files that the project's programs write.
//   - [GeneratorInputs] has the files whose edits rule out the reuse of samples. Their manifest identifies the
//     generator on a shared server.
//   - [TrainingInputs] tells a correction of how results are read from an edit that needs new trainings.
//   - [Terms] has what an experiment fixes when it begins, and [TermsVersion] decides whether it may go on.
//   - [Checkpoints] notices if several jobs share a model's file.
//
// The package contacts no server and runs only Git. It reads programs as text, so it may miss a path that they
// compute; package reuse therefore also compares bytes.
package project
