// Package license validates the SPDX expressions of assets, and matches them against lists of licences.
//
// A list holds SPDX identifiers, in which * matches any text; case is ignored. An expression with OR is usable if any
// of its alternatives is.
//
// # Failures
//
// Matching fails closed. An entry that forbids also covers its licence's variants and, if it is a range, later
// versions; an entry that allows does not. An invalid expression is forbidden by every list, and allowed by none.
package license
