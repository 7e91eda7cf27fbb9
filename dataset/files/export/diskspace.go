package export

import (
	"fmt"

	"hone/internal/humanize"
)

// spaceNeeded describes the disk space that the remaining samples need, extrapolated from the completed shards.
func (e *Export) spaceNeeded() string {
	samples, bytes := e.written()
	rest := humanize.Thousands(e.samples()-samples) + " samples remain"
	if samples == 0 {
		return rest
	}
	return fmt.Sprintf("about %s more are needed, %s",
		humanize.Size(int64(float64(bytes)/float64(samples)*float64(e.samples()-samples))), rest)
}

// written returns the total samples and bytes of the completed shards.
func (e *Export) written() (samples, bytes int64) {
	for _, s := range e.target.shards {
		samples += s.Samples
		bytes += s.Bytes
	}
	return samples, bytes
}
