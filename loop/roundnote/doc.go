// Package roundnote declares the notes with which a round explains its decision, and words them for users.
//
// A [Note] is the code of a [Kind] and its arguments. A round stores each note twice: as a sentence, which released
// clients read, and as a code, which is what Hone's own code examines. Rounds before encoding version 8 have only
// sentences; the few kinds that are examined are then recognised by their declared format.
//
// A code and its arguments must keep their meaning, because stored rounds have them. A change of a sentence needs a new
// revision of the decision (I4).
package roundnote
