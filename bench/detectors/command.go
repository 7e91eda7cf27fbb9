package detectors

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/internal/lists"
)

// labelCounts are the numbers of labelled photographs for which the gate and the figure are measured.
var labelCounts = []int{15, 30, 60}

// Command returns the command `detectors`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "detectors",
		Usage: "measure a night's gate, figure and drafted boxes on the output of real detectors",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "store", Required: true, Usage: "the `DIR` that real/scene_detections.py has written"},
			&cli.StringSliceFlag{Name: "part", Usage: "measure only this `PART`: gate, figure or drafts"},
			&cli.IntFlag{Name: "draws", Value: 480, Usage: "draw the labelled photographs `N` times for each figure"},
			&cli.FloatFlag{
				Name:  "min-score",
				Usage: "drop the detections below this `SCORE`, as a command predict may",
			},
		},
		Action: run,
	}
}

// parts are the tables that the command prints.
var parts = map[string]struct {
	header []string
	rows   func(*task) [][]string
}{
	"gate":   {gateHeader, (*task).gateRows},
	"figure": {figureHeader, (*task).figureRows},
	"drafts": {draftHeader, (*task).draftRows},
}

func run(_ context.Context, cmd *cli.Command) error {
	chosen, err := measure.ChosenOf("part", cmd.StringSlice("part"), lists.SortedKeys(parts))
	if err != nil {
		return err
	}
	tasks, err := readTasks(cmd.String("store"), cmd.Float("min-score"))
	if err != nil {
		return err
	}

	var page strings.Builder
	fmt.Fprintf(&page, "Three figures in a cell are for %v labelled photographs.\n\n", labelCounts)
	for _, part := range chosen {
		var rows [][]string
		for _, name := range lists.SortedKeys(tasks) {
			rows = append(rows, parts[part].rows(&task{name: name, trainings: tasks[name], draws: cmd.Int("draws")})...)
		}
		measure.WriteMarkdown(&page, parts[part].header, rows)
	}
	_, err = fmt.Fprint(cmd.Writer, page.String())
	return err
}

// task has the trainings of one recipe on one data set, which differ in their seeds.
type task struct {
	name      string
	trainings []*training
	draws     int
}

// drawPhotographs returns the places of some photographs of a test set. It draws with replacement, so the test set stands
// for all of deployment, however small it is.
func drawPhotographs(draw, count, all int) []int {
	random := rand.New(rand.NewPCG(uint64(draw), uint64(count)))
	return lists.Tabulate(count, func(int) int { return random.IntN(all) })
}

func pick[T any](all []T, places []int) []T {
	return lists.Map(places, func(place int) T { return all[place] })
}

// percentages is the cell of a table with a share for each of the labelCounts.
func percentages[T any](results []T, share func(T) float64) string {
	return strings.Join(lists.Map(results, func(result T) string { return fmt.Sprintf("%.1f", 100*share(result)) }), ", ")
}

func shareOf[T any](all []T, match func(T) bool) float64 {
	return float64(lists.Count(all, match)) / float64(max(1, len(all)))
}

func meanOf[T any](all []T, value func(T) float64) float64 {
	return lists.SumOf(all, value) / float64(max(1, len(all)))
}
