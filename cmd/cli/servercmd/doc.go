// Package servercmd implements the commands that run and administer servers: `hone serve`, `cluster`, `lake` and
// `operation`.
package servercmd
