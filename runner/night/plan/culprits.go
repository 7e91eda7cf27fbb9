package plan

import "slices"

// Culprits halves some photographs on which a command has failed, until it has those on which it fails. After maxCalls calls of
// fails, whole groups count. It returns nil if the command also fails on the first and on the last photograph alone, because
// the model is then the likely cause.
func Culprits(photographs Log, maxCalls int, fails func(Log) bool) (culprits Log) {
	if len(photographs) < 2 || (fails(photographs[:1]) && fails(photographs[len(photographs)-1:])) {
		return nil
	}

	calls := 0
	for failing := []Log{photographs}; len(failing) > 0; failing = failing[1:] {
		group := failing[0]
		if len(group) == 1 || calls >= maxCalls {
			culprits = append(culprits, group...)
			continue
		}
		for half := range slices.Chunk(group, (len(group)+1)/2) {
			calls++
			if fails(half) {
				failing = append(failing, half)
			}
		}
	}
	return culprits
}
