// Package publishing builds dataset versions: those of a campaign's rounds, subsets, mixtures and imports.
//
// # Model
//
// A version is a manifest, which lists its samples, and an address object, which says where their bytes are. The
// invariant is that a version appears whole or not at all (I7, C17). Every kind of version is therefore built in the
// same three steps:
//
//  1. Read the state once: the samples to select, the next version number, and the lake's epoch.
//  2. Write the objects into the lake. Until the next step they are garbage, and nobody reads them.
//  3. Propose one command, which names the objects and what step 1 has read.
//
// If another change has overtaken the command, the state rejects it as stale, and the work begins again at step 1. So
// no lock protects a dataset, and any attempt may be interrupted and repeated. A repetition after a success finds the
// identical latest version, and returns that.
//
// A version that shares samples with an earlier one is stored as a delta, which copies the shared rows (C26).
//
// An import first validates all its rows, and then packs its bytes. The digest of the request identifies it.
//
// # Failures
//
// A command that stays stale ends as loop.ErrConflict. If the base of a delta is missing or damaged, the whole manifest
// is written. An import keeps its staged data after a failure that a retry may overcome.
//
// # Rules
//
// I7 and I8 (datasets), C17 (objects before references), C26 (manifests), C35 (an import leaves out erased examples).
package publishing
