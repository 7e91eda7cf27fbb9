package decision

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// The file names of UCI Adult's training and test splits.
const adultTrain, adultTest = "adult-train.csv", "adult-test.csv"

// adultFiles returns the paths of both splits. path is their directory, or the training file with the test file beside
// it.
func adultFiles(path string) []string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return []string{filepath.Join(path, adultTrain), filepath.Join(path, adultTest)}
	}
	return []string{path, filepath.Join(filepath.Dir(path), adultTest)}
}

// adultNames are the feature columns. The last column, the label, is omitted.
var adultNames = []string{"age", "workclass", "fnlwgt", "education", "education_num", "marital_status", "occupation",
	"relationship", "race", "sex", "capital_gain", "capital_loss", "hours", "country"}

// adultNumbers are the indices of the numeric columns.
var adultNumbers = []int{0, 4, 10, 11, 12}

// adultWeight is the index of the census sampling weight, which is not a feature.
const adultWeight = 2

// readTable reads the rows of Adult.
func readTable(paths ...string) (table [][]string, err error) {
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}

		reader := csv.NewReader(file)
		reader.TrimLeadingSpace = true
		reader.FieldsPerRecord = -1 // lines of another length are skipped below, and are no error

		for {
			record, err := reader.Read()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				return nil, errors.Join(err, file.Close())
			}
			if len(record) == len(adultNames)+1 {
				table = append(table, record)
			}
		}

		if err := file.Close(); err != nil {
			return nil, err
		}
	}

	if len(table) == 0 {
		return nil, fmt.Errorf("%s: no row has the %d columns of Adult", strings.Join(paths, ", "), len(adultNames)+1)
	}
	return table, nil
}

// incomeLabels returns the labels: 1 for an income above 50,000.
func incomeLabels(table [][]string) []float64 {
	label := make([]float64, len(table))
	for i := range table {
		if strings.HasPrefix(table[i][len(adultNames)], ">50K") {
			label[i] = 1
		}
	}
	return label
}

// binnedRows encodes every column as categorical, with ten equal-width bins for numeric columns.
func binnedRows(table [][]string) (*evidence.Rows, error) {
	r := &evidence.Rows{Space: &loop.Space{Name: "adult"}}
	for column := range adultNames {
		if column == adultWeight {
			continue
		}

		codes, names, err := encodeColumn(table, column, slices.Contains(adultNumbers, column))
		if err != nil {
			return nil, err
		}

		factor := loop.Factor{Name: fmt.Sprint("column", column+1), Kind: space.Categorical}
		for _, name := range names {
			factor.Levels = append(factor.Levels, loop.Level{Name: name})
		}
		r.Codes = append(r.Codes, codes)
		r.Space.Factors = append(r.Space.Factors, factor)
	}

	return r, nil
}

// maxQuantileBins is the maximum number of quantile bins per numeric column.
const maxQuantileBins = 8

// typedRows keeps the column types: numeric columns are ordered and split into up to eight quantile bins, and missing
// values become space.Unknown.
func typedRows(table [][]string) (*evidence.Rows, error) {
	r := &evidence.Rows{Space: &loop.Space{Name: "adult"}}
	for column, name := range adultNames {
		if column == adultWeight {
			continue
		}

		encode := categoricalFactor
		if slices.Contains(adultNumbers, column) {
			encode = quantileFactor
		}
		factor, codes, err := encode(table, column, name)
		if err != nil {
			return nil, err
		}

		r.Codes = append(r.Codes, codes)
		r.Space.Factors = append(r.Space.Factors, factor)
	}

	return r, nil
}

// quantileFactor encodes a numeric column as an ordered factor of quantile bins.
func quantileFactor(table [][]string, column int, name string) (loop.Factor, []loop.Code, error) {
	factor := loop.Factor{Name: name, Kind: space.Numeric}
	values := make([]float64, len(table))
	for i := range table {
		x, err := strconv.ParseFloat(table[i][column], 64)
		if err != nil {
			return factor, nil, fmt.Errorf("row %d, column %s: %w", i+1, name, err)
		}
		values[i] = x
	}

	// Equal quantiles merge into one bin.
	sorted := slices.Sorted(slices.Values(values))
	var edges []float64
	for q := range maxQuantileBins {
		edges = append(edges, sorted[q*len(sorted)/maxQuantileBins])
	}

	edges = slices.Compact(edges)
	for l, low := range edges {
		high := sorted[len(sorted)-1] + 1
		if l+1 < len(edges) {
			high = edges[l+1]
		}
		factor.Levels = append(factor.Levels, loop.Level{
			Name: fmt.Sprintf("[%v,%v)", low, high),
			Low:  low,
			High: high,
		})
	}

	codes := make([]loop.Code, len(table))
	for i, x := range values {
		index, found := slices.BinarySearch(edges, x)
		if !found { // x is in the bin of the previous edge
			index--
		}
		codes[i] = loop.Code(index)
	}
	return factor, codes, nil
}

// categoricalFactor encodes a column by its sorted values. Adult writes a missing value as "?".
func categoricalFactor(table [][]string, column int, name string) (loop.Factor, []loop.Code, error) {
	factor := loop.Factor{Name: name, Kind: space.Categorical}
	var names []string
	for i := range table {
		if table[i][column] != "?" {
			names = append(names, table[i][column])
		}
	}

	names = slices.Compact(slices.Sorted(slices.Values(names)))
	for _, level := range names {
		factor.Levels = append(factor.Levels, loop.Level{Name: level})
	}

	codes := make([]loop.Code, len(table))
	for i := range table {
		index, known := slices.BinarySearch(names, table[i][column])
		codes[i] = loop.Code(index)
		if !known {
			codes[i] = space.Unknown
		}
	}
	return factor, codes, nil
}

// encodeColumn encodes a column: as ten equal-width bins (some may be empty) if it is numeric, otherwise by its sorted
// values.
func encodeColumn(table [][]string, column int, numeric bool) ([]loop.Code, []string, error) {
	names := make([]string, len(table))
	for i := range table {
		names[i] = table[i][column]
	}

	if numeric {
		low := math.Inf(1)
		high := math.Inf(-1)
		values := make([]float64, len(table))
		for i := range names {
			x, err := strconv.ParseFloat(names[i], 64)
			if err != nil {
				return nil, nil, fmt.Errorf("row %d, column %d: %w", i+1, column+1, err)
			}
			values[i] = x
			low = min(low, x)
			high = max(high, x)
		}

		for i, x := range values {
			names[i] = fmt.Sprintf("bin%02d", min(9, int(10*(x-low)/(high-low)))+1)
		}
	}

	// Add the names of all ten bins, so that an empty one is a level too.
	all := slices.Clone(names)
	if numeric {
		for bin := range 10 {
			all = append(all, fmt.Sprintf("bin%02d", bin+1))
		}
	}

	levels := slices.Compact(slices.Sorted(slices.Values(all)))
	codes := make([]loop.Code, len(names))
	for i, name := range names {
		index, _ := slices.BinarySearch(levels, name)
		codes[i] = loop.Code(index)
	}
	return codes, levels, nil
}

// fitLogistic returns each row's predicted probability under a logistic regression on the one-hot columns, fitted to
// all rows by a fixed number of gradient descent steps.
func fitLogistic(r *evidence.Rows, label []float64) []float64 {
	const steps = 300
	const learningRate = 2.0

	// There is one weight for each level of each factor.
	weights := make([][]float64, len(r.Codes))
	for f := range weights {
		weights[f] = make([]float64, len(r.Space.Factors[f].Levels))
	}

	bias := 0.0
	n := float64(len(label))
	predict := func(i int) float64 {
		logit := bias
		for f := range weights {
			logit += weights[f][r.Codes[f][i]]
		}
		return 1 / (1 + math.Exp(-logit))
	}

	// Each step follows the gradient of the mean log loss over all rows.
	for range steps {
		biasGradient := 0.0
		gradients := make([][]float64, len(weights))
		for f := range gradients {
			gradients[f] = make([]float64, len(weights[f]))
		}

		for i := range label {
			residual := predict(i) - label[i]
			biasGradient += residual
			for f := range gradients {
				gradients[f][r.Codes[f][i]] += residual
			}
		}

		bias -= learningRate * biasGradient / n
		for f := range weights {
			for l := range weights[f] {
				weights[f][l] -= learningRate * gradients[f][l] / n
			}
		}
	}

	out := make([]float64, len(label))
	for i := range label {
		out[i] = predict(i)
	}
	return out
}
