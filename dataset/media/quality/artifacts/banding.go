package artifacts

// Banding returns the share of unused levels between the 5th and the 95th percentile of a colour channel: 0.94 for an
// image of 16 levels. Of three channels the lowest share counts. A channel that spans fewer than 8 levels is left out.
func (p *Image) Banding() float64 {
	score := 1.0
	scored := false
	for _, counts := range p.histograms {
		// step is the number of histogram entries per level.
		step := p.step
		if len(counts) == 1<<8 {
			step = 1
		}
		if share, ok := unusedLevels(counts, step); ok {
			score = min(score, share)
			scored = true
		}
	}

	if !scored {
		return 0
	}
	return score
}

// unusedLevels scores one histogram, in which a level has step entries.
func unusedLevels(counts []uint32, step float64) (share float64, ok bool) {
	const minLevels = 8
	const pixelsPerLevel = 2
	total := 0
	for _, n := range counts {
		total += int(n)
	}
	if total == 0 {
		return 0, false
	}

	// low and high become the values at the 5th and the 95th percentile.
	low := 0
	for pixels := int(counts[low]); pixels <= total/20; pixels += int(counts[low]) {
		low++
	}
	high := len(counts) - 1
	for pixels := int(counts[high]); pixels <= total/20; pixels += int(counts[high]) {
		high--
	}

	// A tiny image has too few pixels to use every level, so its levels are merged.
	step = max(step, float64(high-low)*pixelsPerLevel/float64(total))
	levelOf := func(v int) int { return int(float64(v-low)/step + 0.5) }
	levels := levelOf(high) + 1
	if levels < minLevels {
		return 0, false
	}

	// Count the levels between the percentiles that at least one pixel has.
	used := 0
	lastLevel := -1
	for v := low; v <= high; v++ {
		if counts[v] > 0 && levelOf(v) != lastLevel {
			used++
			lastLevel = levelOf(v)
			// Skip the rest of this level, except for a margin for rounding.
			v = max(v, low+int((float64(lastLevel)+0.5)*step)-2)
		}
	}
	return 1 - float64(used)/float64(levels), true
}
