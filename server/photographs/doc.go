// Package photographs tells users about the photographs that a campaign follows: which of them have steered a round,
// what that has moved, and when a person must act.
//
// Everything is derived from the stored rounds and dataset versions, so every leader says the same, and a problem ends
// by itself.
//
// # Rules guarded here
//
// C48: a day of unusable or missing photographs is reported.
package photographs
