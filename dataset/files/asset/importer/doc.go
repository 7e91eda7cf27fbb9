// Package importer passes items through the gates of assets, and uploads those that pass, in batches.
//
// An asset must open, have a valid and allowed licence, have a plausible size, and be no duplicate. A rejected asset
// does not keep the others from being imported. The result does not depend on timing: items are opened concurrently,
// and compared in order.
//
// An interrupted import keeps its finished batches. Repeating it uploads only what the catalogue lacks.
package importer
