// Package objects scores samples by how much their objects resemble the labelled objects of real photographs. It needs
// no model, and ignores backgrounds and the number and positions of the objects.
//
//   - views.go: [Describe], which reduces an object to its size, aspect, tone, sharpness and directions of edges
//   - votes.go: [Scores], in which each real object votes for the generated ones that are nearest in each view
//   - classes.go: which objects are compared, and how classes become comparable
//
// Results depend only on the inputs and their order. The package has no failure modes.
package objects
