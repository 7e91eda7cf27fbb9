package child

import "context"

type firstReadingKey struct{}

// WithFirstReading has a script's output read as up to version 0.4, so that an experiment that began then gets the same
// samples: the first ones of a surplus, without the objects of the formats that were added later. No row of a
// table is a sample, and {scenarios} has no attributes of assets.
func WithFirstReading(ctx context.Context) context.Context {
	return context.WithValue(ctx, firstReadingKey{}, true)
}

// HasFirstReading reports whether a context derives from [WithFirstReading].
func HasFirstReading(ctx context.Context) bool { return ctx.Value(firstReadingKey{}) != nil }

type withoutRowsKey struct{}

// WithoutRows has a script's output read as in version 0.5, in which no sample got rows of a table of numbers.
func WithoutRows(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutRowsKey{}, true)
}

// OmitsRows reports whether a context derives from [WithoutRows].
func OmitsRows(ctx context.Context) bool { return ctx.Value(withoutRowsKey{}) != nil }
