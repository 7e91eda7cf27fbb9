// Package ranges summarises where a round's tilt has moved each factor's values: the shares of its levels, and the
// range that holds nearly all values of a numeric factor. The advice on a space and the fitted space are derived from
// it. It affects no decision.
//
// A position is a numeric value in units of bins: 2.5 is the middle of the third bin, on the factor's scale. A stratum
// is a level of the tilt's stratifying factor, such as a class.
//
// # Failures
//
// [Fit] returns an error for a round that does not belong to the space.
package ranges
