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
// In the code, table.rows holds the entries line after line, and p.classShares holds p(class) for each line.
// table.sharedPrefix is the number of leading entries that a line shares with the one before it. table.nextDistinct
// has the layout of rows, and holds the next line that differs in that column or an earlier one. A [Density] is a
// probability with an extended exponent, against underflow; it is zero exactly if its field Scaled is.

// codeShares returns the share of each scenario's code in every row of every class-dependent factor. The rows of
// the j-th such factor begin at row first[j], and each row has one entry per scenario.
func (p *ComponentSampler) codeShares(scenarios [][]Code) (shares []float64, first []int) {
	rows := 0
	first = make([]int, len(p.classIndex.factors))
	for j, f := range p.classIndex.factors {
		first[j] = rows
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

	return shares, first
}

// mixedDensity marginalises over the hidden class: it sums p(class)·p(codes | class) for the class-dependent
// factors. Neighbouring classes share a prefix of rows, whose product is computed once. If that product is 0,
// as in most cells of a joint table, all classes with the prefix are skipped.
func (p *ComponentSampler) mixedDensity(codes []Code) Density {
	table := p.classIndex
	width := len(p.classIndex.factors)
	shares, first := p.codeShares([][]Code{codes})
	product := make([]Density, width+1) // product[j] is that of the first j columns
	product[0].Scaled = 1               // the empty product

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
		rows := table.rows[line*width : (line+1)*width]
		for ; prefixLen < width && product[prefixLen].Scaled > 0; prefixLen++ {
			share := shares[first[prefixLen]+int(rows[prefixLen])]
			product[prefixLen+1] = product[prefixLen].Scale(share)
		}

		// A zero stays in every line with the same prefix, so skip those lines.
		if product[prefixLen].Scaled == 0 {
			line = int(table.nextDistinct[line*width+prefixLen-1])
			continue
		}
		total = total.Add(product[width].Scale(p.classShares[line]))
		line++
	}

	return total
}

const (
	// mixedBatchSize is the batch size of mixedDensities, chosen so that its working set fits the L1 cache.
	mixedBatchSize = 64
	// maxUnscaledFactors is the largest number of shares, each at least 2^-32, that may be multiplied as plain float64
	// values without risk of underflow.
	maxUnscaledFactors = 24
)

// mixedDensities is the batch form of mixedDensity. Its results are bit-identical, and it is much faster
// because it looks up each class's rows once per batch.
func (p *ComponentSampler) mixedDensities(scenarios [][]Code) []Density {
	table := p.classIndex
	width := len(p.classIndex.factors)
	out := make([]Density, 0, len(scenarios))
	if width > maxUnscaledFactors {
		return lists.Map(scenarios, p.mixedDensity)
	}

	products := make([]float64, (width+1)*mixedBatchSize)
	total := make([]float64, mixedBatchSize)
	for len(scenarios) > 0 {
		n := min(mixedBatchSize, len(scenarios))
		shares, first := p.codeShares(scenarios[:n])

		// This is the loop of mixedDensity with a vector of n scenarios in place of each number. The last column is
		// multiplied in while accumulating.
		column := func(j, row int) []float64 { return shares[(first[j]+row)*n:][:n] }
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
			rows := table.rows[line*width : (line+1)*width]
			for ; prefixLen < width-1; prefixLen++ {
				multiply(product(prefixLen+1), product(prefixLen), column(prefixLen, int(rows[prefixLen])))
			}
			accumulate(total[:n], share, product(prefixLen), column(prefixLen, int(rows[prefixLen])))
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

	mixed := p.mixedDensities(distinct)
	for i := range out {
		if out[i].Scaled > 0 {
			out[i] = out[i].Mul(mixed[distinctIndex[i]])
		}
	}
	return out
}
