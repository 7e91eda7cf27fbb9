package space

import "hone/internal/lists"

// This file computes densities in spaces with a hidden class, a latent variable on which some factors depend. The
// class is not recorded, so those factors contribute a sum over all classes:
//
//	Σ p(class) · Π p(level of factor j | class)
//
// There may be thousands of classes. classDependence (class.go) arranges them as the sorted lines of a table with a
// column for each dependent factor, whose entries say which row of the factor's conditional table the class uses.
// Neighbouring lines often start with the same entries, so the product over that shared prefix is computed only once.
//
// For four classes and two factors:
//
//	line  rows   sharedPrefix  nextDistinct
//	0     0 0    0             2 1
//	1     0 1    1             2 2
//	2     1 0    0             4 3
//	3     1 2    1             4 4
//
// sharedPrefix counts the leading entries that a line shares with the one before it. nextDistinct is the next line that
// differs in that column or an earlier one. rows and nextDistinct are stored line after line, and p.classShares holds
// p(class) for each line. A [Density] is a probability with an extended exponent, against underflow; it is zero exactly
// if its field Scaled is.

// codeShares returns the share of each scenario's code in every row of every class-dependent factor. The rows of
// the j-th such factor begin at row firstRow[j], and each row has one entry per scenario.
func (p *ComponentSampler) codeShares(scenarios [][]Code) (shares []float64, firstRow []int) {
	rows := 0
	firstRow = make([]int, len(p.classIndex.factors))
	for j, f := range p.classIndex.factors {
		firstRow[j] = rows
		rows += len(p.space.Factors[f].Given.Rows)
	}

	shares = make([]float64, 0, rows*len(scenarios))
	for _, f := range p.classIndex.factors {
		levels := NumLevels(p.space, f)
		for r := range p.space.Factors[f].Given.Rows {
			row := MarginalRow(p.marginals[f], r, levels)
			for _, codes := range scenarios {
				share := 1.0 // an absent factor does not change the product
				if codes[f].IsLevel() {
					share = LevelShare(row, int(codes[f]))
				}
				shares = append(shares, share)
			}
		}
	}

	return shares, firstRow
}

// sumOverClasses marginalises over the hidden class: it sums p(class)·p(codes | class) for the class-dependent
// factors. Neighbouring classes share a prefix of rows, whose product is computed once. If that product is 0,
// as in most cells of a joint table, all classes with the prefix are skipped.
func (p *ComponentSampler) sumOverClasses(codes []Code) Density {
	table := p.classIndex
	numFactors := len(table.factors)
	shares, firstRow := p.codeShares([][]Code{codes})
	product := make([]Density, numFactors+1) // product[j] is that of the first j columns
	product[0].Scaled = 1                    // the empty product

	// prefixLen is the number of columns for which product is up to date.
	total := Density{}
	prefixLen := 0
	for line := 0; line < len(p.classShares); {
		prefixLen = min(prefixLen, table.sharedPrefix[line])
		if p.classShares[line] == 0 {
			line++
			continue
		}

		// Extend the product along this line, until it is complete or 0.
		rowOfFactor := table.rows[line*numFactors : (line+1)*numFactors]
		for ; prefixLen < numFactors && product[prefixLen].Scaled > 0; prefixLen++ {
			share := shares[firstRow[prefixLen]+int(rowOfFactor[prefixLen])]
			product[prefixLen+1] = product[prefixLen].Scale(share)
		}

		// A zero stays in every line with the same prefix, so skip those lines.
		if product[prefixLen].Scaled == 0 {
			line = int(table.nextDistinct[line*numFactors+prefixLen-1])
			continue
		}
		total = total.Add(product[numFactors].Scale(p.classShares[line]))
		line++
	}

	return total
}

const (
	// classSumBatchSize is the batch size of sumsOverClasses, chosen so that its working set fits the L1 cache.
	classSumBatchSize = 64
	// maxUnscaledFactors is the largest number of shares, each at least 2^-32, that may be multiplied as plain float64
	// values without risk of underflow: with the class's share, that is 25·32 = 800 bits of the 1022 available.
	maxUnscaledFactors = 24
)

// sumsOverClasses is the batch form of sumOverClasses. Its results are bit-identical, and it is much faster
// because it looks up each class's rows once per batch.
func (p *ComponentSampler) sumsOverClasses(scenarios [][]Code) []Density {
	table := p.classIndex
	numFactors := len(table.factors)
	out := make([]Density, 0, len(scenarios))
	if numFactors > maxUnscaledFactors {
		return lists.Map(scenarios, p.sumOverClasses)
	}

	products := make([]float64, (numFactors+1)*classSumBatchSize)
	total := make([]float64, classSumBatchSize)
	for len(scenarios) > 0 {
		n := min(classSumBatchSize, len(scenarios))
		shares, firstRow := p.codeShares(scenarios[:n])

		// This is the loop of sumOverClasses with a vector of n scenarios in place of each number. The last column is
		// multiplied in while accumulating.
		column := func(j, row int) []float64 { return shares[(firstRow[j]+row)*n:][:n] }
		product := func(j int) []float64 { return products[j*n:][:n] } // product[j] is that of the first j columns
		for at := range n {
			products[at] = 1
			total[at] = 0
		}

		prefixLen := 0
		for line, share := range p.classShares {
			prefixLen = min(prefixLen, table.sharedPrefix[line])
			if share == 0 {
				continue
			}
			rowOfFactor := table.rows[line*numFactors : (line+1)*numFactors]
			for ; prefixLen < numFactors-1; prefixLen++ {
				multiply(product(prefixLen+1), product(prefixLen), column(prefixLen, int(rowOfFactor[prefixLen])))
			}
			accumulate(total[:n], share, product(prefixLen), column(prefixLen, int(rowOfFactor[prefixLen])))
		}

		for _, sum := range total[:n] {
			out = append(out, Density{Scaled: sum})
		}
		scenarios = scenarios[n:]
	}

	return out
}

// multiply sets products to a·b element-wise. The reslicing lets the compiler omit bounds checks.
func multiply(products, a, b []float64) {
	a = a[:len(products)]
	b = b[:len(products)]
	for i := range products {
		products[i] = a[i] * b[i]
	}
}

// accumulate adds share·a·b to totals element-wise, without fused multiply-add.
func accumulate(totals []float64, share float64, a, b []float64) {
	a = a[:len(totals)]
	b = b[:len(totals)]
	for i := range totals {
		totals[i] += float64(share * float64(a[i]*b[i]))
	}
}

// Densities is the batch form of Density.
func (p *ComponentSampler) Densities(scenarios [][]Code) []Density {
	// Batching speeds up only the sum over classes. A component with a Cover, a mixture of slices, is not batched.
	if p.classShares == nil || len(p.coverParts) > 0 {
		return lists.Map(scenarios, p.Density)
	}

	// Start with the factors that do not depend on the class. Scenarios with the same codes in the other factors share
	// one sum over the classes: that of distinct[distinctIndex[i]].
	out := make([]Density, len(scenarios))
	var distinct [][]Code
	distinctIndex := make([]int, len(scenarios))
	indexOf := make(map[string]int)
	var key []byte
	for i, codes := range scenarios {
		out[i] = p.classFreeDensity(codes)
		if out[i].Scaled == 0 {
			continue
		}

		key = key[:0]
		for _, f := range p.classIndex.factors {
			key = append(key, byte(codes[f]), byte(codes[f]>>8))
		}

		at, ok := indexOf[string(key)]
		if !ok {
			at = len(distinct)
			indexOf[string(key)] = at
			distinct = append(distinct, codes)
		}
		distinctIndex[i] = at
	}

	classSums := p.sumsOverClasses(distinct)
	for i := range out {
		if out[i].Scaled > 0 {
			out[i] = out[i].Mul(classSums[distinctIndex[i]])
		}
	}
	return out
}
