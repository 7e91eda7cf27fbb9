// Package ca is the certificate authority of a secure cluster, and the TLS that its nodes speak (C34).
//
// The CA is one PEM file with a private key and a certificate. Every node has a copy, and it is never part of the
// replicated state, because snapshots are downloaded. A node issues its own certificate, in memory, at start and again
// long before it expires, so renewal needs neither a leader nor a disk. Secrets that all nodes must share, such as the
// key of browser sessions, are derived from the CA's key.
//
// The holder of the file can act as a node. There is no revocation: replace the CA if a node is compromised.
//
// Failure modes: a clock that is wrong by more than a day makes certificates look invalid, and the error says so. A
// public certificate whose files become unreadable stays in use until they can be read again.
package ca
