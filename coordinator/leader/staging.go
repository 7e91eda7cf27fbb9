package leader

// DefaultStagingLimit is the default of Options.StagingLimit.
const DefaultStagingLimit = 32 << 30

// sizeWindow is the number of recent samples over which a campaign's sample size is averaged.
const sizeWindow = 1024

// staging accounts for the bytes that a campaign has in staging areas, where deliveries wait for the gates' verdict.
type staging struct {
	// bytes is the size of its deliveries in the gate queue.
	bytes int64
	// mean is the moving average of its sample size, over count samples.
	mean  float64
	count int
}

// Staging describes a campaign's use of staging space, in bytes.
type Staging struct {
	// Staged is the size of the deliveries that await a verdict, and Leased the expected size of the leased samples.
	Staged, Leased int64
	// Limit bounds their sum.
	Limit int64
}

// Full reports whether the campaign is under backpressure.
func (s Staging) Full() bool { return s.Limit > 0 && s.Staged+s.Leased >= s.Limit }

// Delivered counts the bytes that workers have delivered in this term, by their route: a direct upload goes to the
// lake without passing through the leader.
type Delivered struct{ Direct, ThroughLeader uint64 }

// Delivered returns the term's totals.
func (l *Leader) Delivered() Delivered { return l.delivered }

func (d *Delivery) size() (bytes int64) {
	for i := range d.Samples {
		bytes += d.Samples[i].Length
	}
	return bytes
}

// countStaged records that a delivery has entered its campaign's gate queue.
func (l *Leader) countStaged(info *campaignInfo, d *Delivery) {
	size := d.size()
	n := d.Unit.Count
	s := &info.staging
	s.bytes += size

	// This is the incremental mean, for n samples at once. Capping the count makes older samples fade.
	s.count = min(s.count+n, sizeWindow)
	s.mean += (float64(size) - float64(n)*s.mean) / float64(s.count)
	l.schedule.SetSampleBytes(d.Unit.Campaign, uint64(max(0, s.mean)))

	if d.Direct {
		l.delivered.Direct += uint64(size)
	} else {
		l.delivered.ThroughLeader += uint64(size)
	}
}

// Staging returns a campaign's use of staging space. Leased samples count, since nothing can stop their upload.
func (l *Leader) Staging(campaign string) Staging {
	out := Staging{Limit: l.options.StagingLimit}
	if info := l.campaignInfos[campaign]; info != nil {
		// The samples in flight are either leased or in the gate queue.
		leased := max(0, int64(l.schedule.SamplesInFlight(campaign))-int64(info.queued))
		out.Staged = info.staging.bytes
		out.Leased = int64(float64(leased) * info.staging.mean)
	}
	return out
}

// limitStaging applies backpressure: it suspends leasing for a campaign while its staging space is full. A campaign
// with nothing in flight is never full, so even a unit that exceeds the limit is leased.
func (l *Leader) limitStaging(campaign string) {
	full := l.Staging(campaign).Full()
	switch {
	case full && !l.stagingFull[campaign]:
		l.stagingFull[campaign] = true
		l.schedule.Throttle(campaign, true)
	case !full && l.stagingFull[campaign]:
		delete(l.stagingFull, campaign)
		l.wakeIfResumed(campaign, func() { l.schedule.Throttle(campaign, false) })
	}
}

// LargeUnit is the unit size, in samples, from which a commit may wait for more deliveries. A worker may hold 64 units
// that await their commit. At this size they have 4096 rows, which fill a part that needs no compaction. Waiting for
// such a part therefore never stops a worker.
const LargeUnit = 64

// CanWait reports whether judged deliveries may wait for a larger commit. They may if all of this holds:
//   - each is a direct upload, and either is a large unit or was judged by a gate machine;
//   - no lease depends on the commit: each worker is connected, healthy and has had a verdict before, and leasing for
//     the campaign is not suspended;
//   - more samples of each campaign are on their way.
func (l *Leader) CanWait(batch []*Delivery) bool {
	samples := make(map[string]uint64)
	for _, d := range batch {
		byGateMachine := len(d.Judged.Samples) > 0 && d.Judged.Samples[0].Judge != ""
		if !d.Direct || (!byGateMachine && d.Unit.Count < LargeUnit) {
			return false
		}

		sess := l.sessions[d.Session]
		isTrusted := sess != nil && sess.hasVerdict && len(sess.suspicions) == 0
		if !isTrusted || l.schedule.Suspended(d.Unit.Campaign) {
			return false
		}
		samples[d.Unit.Campaign] += uint64(d.Unit.Count)
	}

	for campaign, n := range samples {
		if l.schedule.SamplesInFlight(campaign) <= n {
			return false
		}
	}
	return true
}
