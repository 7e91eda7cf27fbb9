package steps_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hone/api"
)

// day is what happens to a project on one day.
type day struct {
	date        string
	photographs int
	// strangers is the share of the photographs that show none of the classes.
	strangers float64
	// ask is the project's key. Nobody labels on a day that isUnanswered.
	ask          int
	isUnanswered bool
	// teacherErrors is the teacher's rate of errors. It is 0 without an encoder.
	teacherErrors float64
	// alert is the ID of the server's open alert on the photographs, or "".
	alert string
	// classes are in the order of their numbers.
	classes []string
	// renamed has the present name for each former name of a class. No photograph shows the class absent.
	renamed map[string]string
	absent  string
	// design and tests identify the generator and the evaluation data.
	design, tests string
	// errorRate is that of the night's model. A detector that lacksClass reports no total for one class.
	errorRate  float64
	lacksClass bool
	// The night's model has further dailyErrors on the camera's photographs, and never finds lostClass in them.
	dailyErrors float64
	lostClass   string
	// The night's model takes falseShare of the camera's photographs for the class absent.
	falseShare float64
	// The models up to the day hardFor fail on three quarters of the day's photographs.
	hardFor string
	// isSkipped is set if the night's command does not run. action is a person's, before the night.
	isSkipped bool
	action    string
}

// now returns the time of the day's night, by the machine's clock.
func (d *day) now() time.Time {
	now, _ := time.Parse(time.DateOnly, d.date)
	return now
}

func dateOf(number int) string {
	return time.Date(2026, 1, number, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}

// ordinaryDays returns days on which nothing changes, and each model is a little better than the last.
func ordinaryDays(count int) []day {
	days := make([]day, count)
	for i := range days {
		days[i] = day{
			date:        dateOf(i + 1),
			photographs: 60,
			ask:         5,
			classes:     []string{"bolt", "nut", "washer"},
			design:      "first",
			tests:       "first",
			errorRate:   0.05 + 0.1/float64(i+1),
		}
	}
	return days
}

// addClass adds a class that sorts first, and so gives every other class another number.
func addClass(days []day) {
	classes := slices.Insert(slices.Clone(days[0].classes), 0, fmt.Sprint("axle-", 99-len(days[0].classes)))
	for i := range days {
		days[i].classes = classes
	}
}

// changePhotographs opens an alert, which ends once the new photographs have become usual.
func changePhotographs(days []day) {
	for i := range min(20, len(days)) {
		days[i].alert = "since " + days[0].date
	}
}

func editGenerator(days []day) {
	for i := range days {
		days[i].design = days[0].date
	}
}

func editTests(days []day) {
	for i := range days {
		days[i].tests = days[0].date
	}
}

// eventfulDays returns a few days, of which each has another event.
func eventfulDays() []day {
	days := ordinaryDays(10)
	changePhotographs(days[2:])
	for i := range days[1:] {
		days[1+i].teacherErrors = 0.01
	}
	addClass(days[4:])
	days[5].errorRate = 0.6
	editGenerator(days[6:])
	editTests(days[7:])
	days[8].action = api.LoopRollback
	days[8].photographs = 0
	days[9].action = api.LoopRelease
	return days
}

// randomYear returns a year in which every event happens several times.
func randomYear(seed uint64) []day {
	random := rand.New(rand.NewPCG(seed, 0))
	happens := func(timesAYear int) bool { return random.IntN(365) < timesAYear }
	actions := []string{api.LoopRollback, api.LoopHold, api.LoopPromote, api.LoopRelease, api.LoopRelease, api.LoopRelease}

	days := ordinaryDays(365)
	lastChange := 0
	for i := 1; i < len(days); i++ {
		d := &days[i]
		if i > lastChange+30 && happens(20) {
			changePhotographs(days[i:])
			lastChange = i
		}
		if happens(4) {
			addClass(days[i:])
		}
		if happens(8) {
			editGenerator(days[i:])
		}
		if happens(4) {
			editTests(days[i:])
		}
		if happens(40) {
			d.action = actions[random.IntN(len(actions))]
		}
		if happens(40) {
			d.errorRate += random.Float64() / 2
		}
		d.photographs = []int{0, 4, 10, 30, 30}[random.IntN(5)]
		d.isUnanswered = happens(100)
		d.teacherErrors = []float64{0, 0.02, 0.7}[i/30%3]
		d.lacksClass = happens(30)
		d.isSkipped = happens(30)
	}
	return days
}
