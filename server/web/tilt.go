package web

import (
	"strconv"

	"hone/api"
	"hone/server/report/describe"
)

// tilt describes how sample scores shifted a round, with links to the levels' samples. It is nil without a tilt.
func (f *campaignFrame) tilt(m *mixture) *describe.Document {
	if m == nil {
		return nil
	}
	return describe.Tilt(m.Tilt, describe.TiltOptions{
		Round:     "round " + strconv.Itoa(m.Round),
		MaxStrata: describe.FewStrata,
		Links: func(l api.TiltedLevel) (stratumURL, levelURL string) {
			where := nonEmpty(l.Stratum, l.Factor+"="+l.Level)
			return withWhere(f.URL+"/slice", where[:1]), withWhere(f.URL+"/samples", where)
		},
	})
}
