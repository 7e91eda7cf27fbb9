// Package hone is the root of Hone, an active learning service for synthetic data: it decides which samples a model
// needs next, generates them on a fleet of workers, validates them and counts them exactly.
//
// This package has only the tests that span all packages, such as those of the import rules and of docs/rules.md, and
// embeds the Python sources, which no package in a subfolder could embed. Each other package has a doc.go that
// describes its responsibility. The domain types and all decisions are in package loop, and the binary is in cmd/hone.
package hone
