package files

import (
	"image"
	"image/color"
	"slices"
	"strings"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
)

// This file notices that one of several sites has gone dark, which the figures of all photographs together would hide.

const (
	// A site is dark after darkNights nights without photographs, or with less than dimShare of its usual brightness.
	darkNights = 3
	dimShare   = 0.6
	// After forgottenDays, a silent site counts as closed, and a dim one as usual.
	forgottenDays = 30
	// maxDarkSites bounds the alerts, and the record of a night.
	maxDarkSites = 50
)

// delivery is what a site has sent for one night.
type delivery struct {
	SiteCount
	// brightness has that of each taken photograph.
	brightness []float64
}

// siteHistory is what the nights so far know of a site.
type siteHistory struct {
	// Nights counts those on which it has sent photographs.
	Nights int
	// Brightness is the moving average of its usual nights' medians.
	Brightness float64
	// Silent and Dim are its last nights of those kinds. LongestPause is its longest earlier silence, up to six nights.
	Silent, Dim  streak `json:",omitzero"`
	LongestPause int    `json:",omitempty"`
}

// streak is a run of nights.
type streak struct {
	Nights int
	Since  string
}

func (s *streak) extend(day string) {
	if s.Nights == 0 {
		s.Since = day
	}
	s.Nights++
}

func (s *streak) isForgotten(day string) bool {
	return s.Nights > 0 && s.Since < promotion.DaysBefore(day, forgottenDays)
}

// sites has the histories, by the sites' names.
type sites map[string]*siteHistory

// update adds a night on which some site has sent photographs. A night without any has an alert of its own.
func (all sites) update(day string, deliveries map[string]*delivery) {
	isNewSeries := map[string]bool{}
	for name, d := range deliveries {
		if all[name] == nil {
			all[name] = &siteHistory{}
			isNewSeries[strings.Map(withoutDigit, name)] = true
		}
		all[name].add(day, d.brightness)
	}

	for name, site := range all {
		if deliveries[name] != nil {
			continue
		}
		site.Silent.extend(day)
		isSucceeded := site.Silent.Nights <= 2 && isNewSeries[strings.Map(withoutDigit, name)] // as lot-7 is by lot-8
		if isSucceeded || site.Silent.isForgotten(day) {
			delete(all, name)
		}
	}
}

func (s *siteHistory) add(day string, brightness []float64) {
	s.Nights++
	s.LongestPause = max(s.LongestPause, min(s.Silent.Nights, recentDays-1))
	s.Silent = streak{}
	if len(brightness) == 0 {
		return
	}

	median := slices.Sorted(slices.Values(brightness))[len(brightness)/2]
	switch {
	case s.Brightness == 0 || s.Dim.isForgotten(day):
		s.Brightness = median
	case median < dimShare*s.Brightness:
		s.Dim.extend(day)
		return
	default:
		s.Brightness += (median - s.Brightness) / recentDays
	}
	s.Dim = streak{}
}

// dark returns the sites that need a person. The photographs of a single site have the server's alerts.
func (all sites) dark() (dark []api.DarkSite) {
	for _, name := range lists.SortedKeys(all) {
		switch site := all[name]; {
		case name == "" || len(all) == 1:
		case site.Nights > 1 && site.Silent.Nights >= max(darkNights, site.LongestPause+1):
			dark = append(dark, api.DarkSite{CapturedBy: name, Since: site.Silent.Since})
		case site.Dim.Nights >= darkNights:
			dark = append(dark, api.DarkSite{CapturedBy: name, Since: site.Dim.Since, IsDim: true})
		}
	}
	return lists.Head(dark, maxDarkSites)
}

// brightnessOf returns the mean of a grid of pixels, from 0 to 1.
func brightnessOf(img image.Image) float64 {
	const side = 16
	bounds := img.Bounds()
	sum := 0.0
	for i := range side * side {
		x := bounds.Min.X + (2*(i%side)+1)*bounds.Dx()/(2*side)
		y := bounds.Min.Y + (2*(i/side)+1)*bounds.Dy()/(2*side)
		sum += float64(color.Gray16Model.Convert(img.At(x, y)).(color.Gray16).Y)
	}
	return sum / (side * side * 0xffff)
}
