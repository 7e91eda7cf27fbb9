// Package lists has the operations on slices that the standard package slices lacks. Any package may import it.
//
// Every function except [ParallelFor] visits the elements in order, so that a sum of floats has the same bits as a
// plain loop (I4).
package lists
