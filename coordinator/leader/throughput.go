package leader

import "time"

// A throughput covers the current bucket and those of the minute before it.
const (
	bucketSeconds = 10
	bucketCount   = 7
)

// throughput measures recent commits per second. The zero value has seen none.
type throughput struct {
	// counts is a ring of buckets. newest is the number of the last one written, counted from the Unix epoch.
	counts [bucketCount]uint32
	newest int64
	// since is when the work on the first samples began.
	since time.Time
}

// add records samples whose generation took the given time.
func (t *throughput) add(samples int, took time.Duration, now time.Time) {
	if t.since.IsZero() {
		t.since = now.Add(-took)
	}
	bucket := max(now.Unix()/bucketSeconds, t.newest) // the clock may have been set back
	// Clear the buckets that the ring reuses.
	for b := max(t.newest+1, bucket-bucketCount+1, 0); b <= bucket; b++ {
		t.counts[b%bucketCount] = 0
	}
	t.newest = bucket
	t.counts[bucket%bucketCount] += uint32(samples)
}

func (t *throughput) perSecond(now time.Time) float64 {
	oldest := max(now.Unix()/bucketSeconds, t.newest) - bucketCount + 1
	var sum uint64
	for b := max(oldest, 0); b <= t.newest; b++ {
		sum += uint64(t.counts[b%bucketCount])
	}
	if sum == 0 {
		return 0
	}
	// Divide by the time that the buckets cover or, if that is shorter, the time since work began; at least a second.
	covered := now.Sub(time.Unix(oldest*bucketSeconds, 0))
	period := max(min(covered, now.Sub(t.since)), time.Second)
	return float64(sum) / period.Seconds()
}

// Throughput returns a campaign's commits per second in the last minute.
func (l *Leader) Throughput(campaign string, now time.Time) float64 {
	if info := l.campaignInfos[campaign]; info != nil {
		return info.throughput.perSecond(now)
	}
	return 0
}

// Throughput returns the worker's commits per second in the last minute.
func (w *Worker) Throughput(now time.Time) float64 { return w.throughput.perSecond(now) }
