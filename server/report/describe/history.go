package describe

import (
	"context"
	"strconv"

	"hone/api"
	"hone/internal/humanize"
)

// History reads the history of a line that a person should see. If the line has no accuracy, it is that of its first
// metric.
func History(
	ctx context.Context, read func(context.Context, string, api.HistoryOptions) (api.ModelHistory, error),
	line string, o api.HistoryOptions,
) (api.ModelHistory, error) {
	h, err := read(ctx, line, o)
	if err != nil || len(h.Series) > 0 || len(h.Metrics) == 0 {
		return h, err
	}
	o.Metric = h.Metrics[0]
	return read(ctx, line, o)
}

// Figure formats a value of a history: the mean of a metric, or an accuracy if metric is empty.
func Figure(metric string, value float64) string {
	if metric == "" {
		return humanize.Percent(value)
	}
	return strconv.FormatFloat(value, 'g', 4, 64)
}
