// Package server assembles a Hone server from its components and runs it: the Raft node, the coordinator, the lake,
// the analytics view, the gates, ingestion, the worker hub, HTTP and Flight SQL.
//
// The components do not import each other. Each declares the interfaces that it needs, and this package injects the
// implementations; adapters.go has those that need an adapter. The package also divides the memory budget among the
// components, and locks the data directory.
//
// # Failures
//
// If one component fails, [Run] stops the others, each before its dependencies, and returns the error. Invalid
// options are reported as usage errors that name the flag of `hone serve`.
package server
