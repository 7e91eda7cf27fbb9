// Package license validates the SPDX expressions of assets, and matches them against lists of licences.
//
// A list holds SPDX identifiers, in which * matches any text; case is ignored. An expression with OR is usable if any
// of its alternatives is.
package license
