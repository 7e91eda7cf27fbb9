// Package fleetcmd implements the commands that monitor and manage workers: `hone status`, `watch`, `worker` and
// `fleet`.
package fleetcmd
