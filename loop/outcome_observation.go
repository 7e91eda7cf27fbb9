package loop

// Observation holds the fields, other than the scenario, of a row that records a scenario seen in deployment.
// No model was evaluated on it, so it has no result.
type Observation struct {
	// Count is the number of observed items that the row represents.
	Count int64
	// Weight is the sampling weight: the number of items in deployment per counted item.
	Weight float64
	// From and Until bound the observation window, in microseconds since 1970 UTC.
	From, Until int64
	// NewValues is a JSON object from factor name to an observed value for which the space has no level, or
	// empty. The scenario codes these factors as Unknown.
	NewValues string
}

// MaxCount limits Observation.Count, so that 10^6 counts sum without overflow.
const MaxCount = 1_000_000_000_000

// MaxObservedWeight bounds the weight of observations.
const MaxObservedWeight = 1e6

// ObservationColumns defines the built-in columns of observations, as OutcomeColumns does for outcomes. The
// columns factor and level are input-only: together they give the scenario in long format.
//
// In an entry, Most limits a posted value, Said marks a column that is posted but not stored, and Varied a text with
// many distinct values. Words are common names for the column in users' tables. Get reads the column from a row, and
// Set stores a posted value; see [OutcomeColumn].
var ObservationColumns = []OutcomeColumn{
	{
		Name: "source",
		Type: OutcomeText,
		Doc:  "The source of the observation, such as a camera or a survey, as named by the client.",
		Get:  getRun,
	},
	{
		Name:     "example",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Varied:   true,
		Doc:      "The client's name for the observed example. NULL if it has none.",
		Get:      getExample,
		Set:      setExample,
	},
	{
		Name:     "group",
		Type:     OutcomeText,
		Most:     MaxOutcomeName,
		Optional: true,
		Varied:   true,
		Doc:      "The clip, site or patient that the row belongs to: a source's rows with the same group count as one observation. Defaults to the example.",
		Words: []string{
			"clip", "video", "scene", "patient", "session", "sequence",
			"group", "subject", "recording", "camera", "site",
		},
		Get: getGroup,
		Set: setGroup,
	},
	{
		Name: "factor",
		Type: OutcomeText,
		Most: MaxOutcomeName,
		Said: true,
		Doc:  "The factor whose level is counted, in a table that has a row per factor and level.",
	},
	{
		Name: "level",
		Type: OutcomeText,
		Most: MaxOutcomeName,
		Said: true,
		Doc:  "The counted level; unknown or empty if it could not be determined.",
	},
	{
		Name:  "observed_at",
		Type:  OutcomeText,
		Most:  MaxOutcomeName,
		Said:  true,
		Doc:   "The time of the observation, if the post's window does not give it: a date or a timestamp, in UTC unless it has a zone.",
		Words: []string{"time", "timestamp", "datetime", "date", "day", "seen", "captured", "recorded"},
		Set: func(o *Outcome, v OutcomeValue) {
			o.Observed.From = int64(v.Number)
			o.Observed.Until = int64(v.Number)
		},
	},
	{
		Name:  "count",
		Type:  OutcomeWhole,
		Most:  MaxCount,
		Doc:   "The number of observations that the row represents; 1 if no row of the post has a count.",
		Words: []string{"count", "n", "number", "total", "frequency"},
		Get:   func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(float64(o.Observed.Count)) },
		Set:   func(o *Outcome, v OutcomeValue) { o.Observed.Count = int64(v.Number) },
	},
	{
		Name: "weight",
		Type: OutcomeNumber,
		Doc:  "The number of cases in deployment that each observation represents, as given by the client: 10 if one frame in ten was kept.",
		Get:  func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(o.Observed.Weight) },
	},
	{
		Name: "observed_from",
		Type: OutcomeTime,
		Doc:  "The start of the observation window.",
		Get:  func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(float64(o.Observed.From)) },
	},
	{
		Name: "observed_until",
		Type: OutcomeTime,
		Doc:  "The end of the observation window.",
		Get:  func(_ *Post, o *Outcome) OutcomeValue { return knownNumber(float64(o.Observed.Until)) },
	},
	{
		Name:     "new_values",
		Type:     OutcomeText,
		Optional: true,
		Doc:      "Values that the space had no level for, by factor, as JSON: new_values->>'weather'. NULL where there are none.",
		Get:      func(_ *Post, o *Outcome) OutcomeValue { return textValue(o.Observed.NewValues) },
	},
	{
		Name: "posted_at",
		Type: OutcomeMoment,
		Doc:  "When the server accepted the row.",
	},
}
