// Package trainer calls a project's training command, and reads its results.
//
// A command either follows the rounds itself ([Runner.RunProgram]), or has placeholders ([Runner.RunScript]). For the
// latter, the runner exports each round, calls the command, and posts the results that it saves or prints. With
// external training, the user starts either kind, and the runner waits.
//
// The server's sealed models are the only record of progress, so every call can be repeated. Child processes end with
// this process, even if it is killed. A script's finished trainings outlast a correction of how their results are read.
package trainer
