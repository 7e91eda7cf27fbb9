// Package files has the files of a project's nightly loop. Package night uses them.
//
//   - camera.go: the new photographs in the camera's folder. walk.go lists it, memory.go knows the files of earlier
//     nights, dates.go reads days and sites from paths, sites.go finds dark sites, and account.go reports the result
//   - images.go: copies of imported photographs, and of the answers to label requests
//   - classes.go: each model's classes, and what its predictions have shown about their numbers
//   - embeddings.go: the teacher's embeddings, and the pretrained encoder that makes them
//   - sorting.go: the folder in which people label by moving files
//   - results.go: the loop's folder in hone-results, and how long its files stay
//   - models.go: the files of a model, and its copies
//   - production.go: the link to the model in production
//
// # Failures
//
// The server has the loop's history, and every file here follows from that or only saves work. So each function can be
// repeated after the process was killed.
//
// # Rules guarded here
//
// C51: the folder production always has one whole model, whose digest the server has recorded.
package files
