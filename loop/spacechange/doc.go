// Package spacechange lists the differences between two versions of a space, key by key. Storing a space, its history,
// the explanation of a round and the SQL view of changes all show this list. The package is pure.
package spacechange
