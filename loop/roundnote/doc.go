// Package roundnote declares the notes with which a round explains its decision, and words them for users.
//
// A [Note] is the code of a [Kind] and its arguments. A round stores each note twice: as a sentence, which released
// clients read, and as a code, which is what Hone's own code examines. Rounds before encoding version 8 have only
// sentences; the few kinds that are examined are then recognised by their declared format.
//
// Stored codes and sentences must never change, because a past round is recomputed byte for byte (I4).
package roundnote
