// Package spaces serves /v1/spaces: storing and reading spaces, their history and rollback, drift between a space's
// target distribution and the observations, and updating the target. [DriftAlerts] raises alerts for that drift.
package spaces
