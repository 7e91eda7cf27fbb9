// Package labelling takes people's answers to the server: it resolves their spellings, compares them with each other and
// with the stored labels, and records them. The answers come from a table, or from [hone/dataset/files/labelstudio].
//
// Recording the same answers again changes nothing, and never undoes a correction (C40). An answer that the server
// refuses blocks no other.
package labelling
