package integration

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// awaitOpenAlerts waits until a rule has one open alert for each text, which is in its summary. It returns them in the
// order of the texts.
func (c *crew) awaitOpenAlerts(rule string, texts ...string) (found []api.Attention) {
	c.t.Helper()
	c.await(fmt.Sprintf("the alerts %q", texts), func() error {
		list, err := c.client.Attention(c.ctx)
		if err != nil {
			return err
		}
		open := lists.Filter(list.Items, func(a api.Attention) bool { return a.Rule == rule })

		found = nil
		for _, text := range texts {
			hasText := func(a api.Attention) bool { return strings.Contains(a.Summary, text) }
			found = append(found, lists.Filter(open, hasText)...)
		}
		return await.That(len(found) == len(texts) && len(open) == len(texts), open)
	})
	return found
}

const streetFactors = "{name: light, levels: {low: 0.2, high: 0.8}}, {name: weather, levels: {dry: 0.7, %s}}"

// street is a deployment whose days are posted long after they have passed.
type street struct {
	*crew
	day time.Time
}

func newStreet(t *testing.T) *street {
	s := &street{newCrew(t, patient(t)), time.Date(2024, 3, 1, 0, 0, 0, 0, time.UTC)}
	s.start("server")
	s.putSpace("street", "wet: 0.3")
	return s
}

func (s *street) putSpace(name, furtherWeather string) {
	s.put(fmt.Appendf(nil, "{name: %s, factors: ["+streetFactors+"]}", name, furtherWeather), nil, nil)
}

// observe posts days on which the given percentages of the observations have low light, wet weather and fog.
func (s *street) observe(space string, days, low, wet, fog int) {
	s.t.Helper()
	var rows strings.Builder
	for light, ofLight := range map[string]int{"low": low, "high": 100 - low} {
		for weather, ofWeather := range map[string]int{"dry": 100 - wet - fog, "wet": wet, "fog": fog} {
			if ofWeather > 0 {
				const row = `{"scenario":{"light":%q,"weather":%q},"count":%d}` + "\n"
				fmt.Fprintf(&rows, row, light, weather, ofLight*ofWeather)
			}
		}
	}

	for range days {
		date := s.day.Format(time.DateOnly)
		options := api.ObservationsOptions{Space: space, Source: "cars", From: date, Until: date}
		_, err := s.client.PostObservations(s.ctx, options, strings.NewReader(rows.String()))
		noError(s.t, err)
		s.day = s.day.AddDate(0, 0, 1)
	}
}

func TestDriftAlertsBeginAndEndWithoutACampaignC49(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := newStreet(t)

	// A first day that differs by two points raises nothing.
	s.putSpace("avenue", "wet: 0.3")
	s.observe("avenue", 1, 22, 30, 0)
	s.observe("street", 10, 20, 30, 0)
	s.observe("street", 7, 50, 30, 0)
	dark := s.awaitOpenAlerts(api.RuleDrift, "light=low has 50.0%, against 20.0% in the target")[0]
	if dark.Space != "street" || !strings.Contains(dark.Summary, "hone space retarget") {
		t.Errorf("the alert is %+v", dark)
	}
	s.expect(strings.TrimPrefix(dark.Command, "hone "), 1, "light")

	// Another factor, and a new value, have their own alerts. A new leader continues the first.
	s.kill("server")
	s.start("server")
	s.observe("street", 7, 50, 60, 10)
	open := s.awaitOpenAlerts(api.RuleDrift, "light=low", "weather=wet has 66.7%", "weather=fog in 10.0%")
	if open[0].ID != dark.ID {
		t.Errorf("the alert %s has become %s", dark.ID, open[0].ID)
	}

	// They end when deployment returns, after a retarget, and once the space has the level.
	s.observe("street", 7, 50, 27, 10)
	s.awaitOpenAlerts(api.RuleDrift, "light=low", "weather=fog")
	s.expect("space retarget street", 0)
	s.awaitOpenAlerts(api.RuleDrift, "weather=fog")
	s.put([]byte("{name: street, factors: [{name: light, levels: [low, high]}, "+
		"{name: weather, levels: {dry: 0.63, wet: 0.27, fog: 0.1}}]}"), nil, nil)
	s.awaitOpenAlerts(api.RuleDrift)

	// A retired level counts only in the one day that is posted afterwards.
	s.put([]byte("{name: street, factors: [{name: light, levels: [low, high]}, "+
		"{name: weather, levels: {dry: 0.63, wet: 0.27, fog: 0.1}, retired: [wet]}]}"), nil, nil)
	s.observe("street", 1, 50, 27, 10)
	s.awaitOpenAlerts(api.RuleDrift, "weather=wet in 3.86%")

	// A new target has the shares since the latest change.
	s.observe("street", 3, 10, 27, 10)
	s.expect("space retarget street", 0, "target: 0.1001", s.day.AddDate(0, 0, -3).Format(time.DateOnly)+" to ")
	s.check()
}

func TestDriftAlertsEndWithoutARetargetIfACampaignFollowsDeploymentC49(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := newStreet(t)
	_, err := s.client.CreateCampaign(s.ctx,
		[]byte("{name: nightly, space: street, generator: g, samples_per_round: 10, learn_from: [{model_line: net}]}"))
	noError(t, err)

	s.observe("street", 14, 20, 30, 0)
	s.observe("street", 7, 50, 30, 0)
	first := s.awaitOpenAlerts(api.RuleDrift, "light=low has 50.0%, against 20.0% a week before")[0]
	if first.Campaign != "nightly" || !strings.Contains(first.Summary, "follow_deployment") {
		t.Errorf("the alert is %+v", first)
	}
	s.observe("street", 7, 50, 30, 0)
	s.awaitOpenAlerts(api.RuleDrift)

	s.observe("street", 7, 80, 30, 0)
	second := s.awaitOpenAlerts(api.RuleDrift, "light=low has 80.0%, against 50.0%")[0]
	if second.ID == first.ID {
		t.Errorf("a further shift continues the alert %s", first.ID)
	}
	s.observe("street", 7, 80, 30, 0)

	// A value may arrive in real outcomes alone.
	var rows strings.Builder
	for i, weather := range slices.Repeat([]string{"dry", "dry", "wet", "snow"}, 25) {
		fmt.Fprintf(&rows, `{"example":"e%d","correct":true,"scenario":{"weather":%q}}`+"\n", i, weather)
	}
	options := api.OutcomesOptions{Space: "street", Model: "net@1", EvalSet: "field"}
	_, err = s.client.PostOutcomes(s.ctx, options, strings.NewReader(rows.String()))
	noError(t, err)
	snow := s.awaitOpenAlerts(api.RuleDrift, "weather=snow in 25.0% of the real outcomes")[0]
	query := strings.Trim(strings.TrimPrefix(snow.Command, "hone sql "), "'")
	if code, text := s.hone("sql", query); code != 0 || !strings.Contains(text, "snow") {
		t.Errorf("%s has the exit code %d, and prints %s", snow.Command, code, text)
	}

	s.putSpace("street", "wet: 0.29, snow: 0.01")
	s.awaitOpenAlerts(api.RuleDrift)
	s.check()
}

// importOutcomes posts twenty days at once, also as observations. In the last three, low light rises from 20 to 80 %.
func (s *street) importOutcomes(space string, lastDay time.Time, weather string) {
	s.t.Helper()
	var rows strings.Builder
	for age := range 20 {
		for i := range 200 {
			light := "high"
			if i < 40 || (age < 3 && i < 160) {
				light = "low"
			}
			const row = `{"example":"e%d","correct":true,"captured_at":%q,"scenario":{"light":%q,"weather":%q}}` + "\n"
			fmt.Fprintf(&rows, row, i, lastDay.AddDate(0, 0, -age).Format(time.DateOnly), light, weather)
		}
	}

	options := api.OutcomesOptions{Space: space, Model: space + "@1", EvalSet: "field", ObservedBy: "cars"}
	_, err := s.client.PostOutcomes(s.ctx, options, strings.NewReader(rows.String()))
	noError(s.t, err)
}

func TestImportedOutcomesAreObservedOnTheirOwnDaysC49(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := newStreet(t)
	s.putSpace("avenue", "wet: 0.3")
	_, err := s.client.CreateCampaign(s.ctx,
		[]byte("{name: c, space: avenue, generator: g, samples_per_round: 10, learn_from: [{model_line: avenue}]}"))
	noError(t, err)

	// Spaces are examined by name, so an alert on last year's drift or snow would come first.
	yesterday := time.Now().UTC().AddDate(0, 0, -1)
	s.importOutcomes("avenue", yesterday.AddDate(-1, 0, 0), "snow")
	s.importOutcomes("street", yesterday, "unknown")

	lastDays := func(n int) string {
		return yesterday.AddDate(0, 0, 1-n).Format(time.DateOnly) + " to " + yesterday.Format(time.DateOnly)
	}
	s.awaitOpenAlerts(api.RuleDrift, "space street (observed "+lastDays(7))
	s.expect("space retarget street", 0, lastDays(3))
	s.awaitOpenAlerts(api.RuleDrift)
	s.check()
}

func TestDarkerPhotographsRaiseAnAlertThatShowsExamplesAndEndsC49(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	y := &yard{crew: newCrew(t, patient(t))}
	y.start("server")
	y.put([]byte("{name: yard, factors: ["+yardFactors+"]}"), nil, nil)

	// The black version does not count, and the two small ones are one day.
	for range 3 {
		y.importDay("yard", 40, brightDay, 0)
	}
	y.importDay("yard", 40, blackDay, 0)
	y.importDay("yard", 15, darkDay, 0)
	y.importDay("yard", 12, darkDay, 0)
	alert := y.awaitOpenAlerts(api.RulePhotographs, "In versions 5 to 6, 100.0% of the measured images are darker")[0]
	if alert.Space != "yard" || len(alert.Summary) > 600 || strings.Contains(alert.Summary+alert.Command, "frame-") {
		t.Errorf("the alert is %+v", alert)
	}

	examples := func(command string) int {
		path := strings.Trim(strings.TrimPrefix(command, "hone open "), "'")
		response, err := http.Get(y.server + "/" + path)
		noError(t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		noError(t, err)
		return strings.Count(string(page), "/examples/yard/")
	}
	if n := examples(alert.Command); n != 6 || !strings.Contains(alert.Command, "datasets/photographs/5?") {
		t.Errorf("%s shows %d examples, want 6 of version 5", alert.Command, n)
	}
	await.For(t, "the same examples on the alert's page", func() error {
		n := examples("alerts/" + alert.Alert)
		return await.That(n == 6, n)
	})

	// After an erasure, the same alert shows other examples (C35).
	y.expect("sample erase --space yard --where example<'frame-4'AND(round=5) --reason asked --yes", 0)
	y.importDay("yard", 40, darkDay, 0)
	later := y.awaitOpenAlerts(api.RulePhotographs, "In versions 5 to 7")[0]
	if later.ID != alert.ID || examples(later.Command) != 6 {
		t.Errorf("the alert %+v has become %+v", alert, later)
	}

	y.importDay("yard", 40, brightDay, 0)
	y.importDay("yard", 40, brightDay, 0)
	y.awaitOpenAlerts(api.RulePhotographs)
	y.check()
}
