package inspect

// transform is an affine transformation, as a 4 × 4 matrix in column-major order.
type transform [16]float64

// times returns the matrix product m × n. Element i is in row i%4 and column i/4.
func (m *transform) times(n transform) (product transform) {
	for i := range product {
		for k := range 4 {
			product[i] += m[4*k+i%4] * n[i/4*4+k]
		}
	}
	return product
}

// apply transforms a point.
func (m *transform) apply(p vector) (q vector) {
	for axis := range q {
		q[axis] = m[axis]*p[0] + m[4+axis]*p[1] + m[8+axis]*p[2] + m[12+axis]
	}
	return q
}

// transform returns the node's matrix, or else the product of its translation, rotation (a quaternion) and scale.
func (n *gltfNode) transform() transform {
	if n.Matrix != nil {
		return *n.Matrix
	}

	var x, y, z, w float64
	if n.Rotation != nil {
		x = n.Rotation[0]
		y = n.Rotation[1]
		z = n.Rotation[2]
		w = n.Rotation[3]
	}

	// Each line is a column: three of the quaternion's rotation matrix, and the translation.
	m := transform{
		1 - 2*(y*y+z*z), 2 * (x*y + z*w), 2 * (x*z - y*w), 0,
		2 * (x*y - z*w), 1 - 2*(x*x+z*z), 2 * (y*z + x*w), 0,
		2 * (x*z + y*w), 2 * (y*z - x*w), 1 - 2*(x*x+y*y), 0,
		n.Translation[0], n.Translation[1], n.Translation[2], 1,
	}

	// Scale each of the first three columns by the factor of its axis.
	for i := 0; n.Scale != nil && i < 12; i++ {
		m[i] *= n.Scale[i/4]
	}
	return m
}
