#include "textflag.h"

// ADD_SQUARES adds to sums the squared differences between Y4 and eight values of the block.
#define ADD_SQUARES(offset, sums) \
	VSUBPS offset(DI), Y4, Y5; \
	VMULPS Y5, Y5, Y5;         \
	VADDPS Y5, sums, sums

// func squaredDistancesAVX(vector []float32, block, squares *[32]float32)
// Y0 to Y3 have the 32 sums, and Y4 the vector's value in the current dimension. There must be a dimension.
TEXT ·squaredDistancesAVX(SB), NOSPLIT, $0-40
	MOVQ   vector_base+0(FP), SI
	MOVQ   vector_len+8(FP), CX
	MOVQ   block+24(FP), DI
	MOVQ   squares+32(FP), DX
	VXORPS Y0, Y0, Y0
	VXORPS Y1, Y1, Y1
	VXORPS Y2, Y2, Y2
	VXORPS Y3, Y3, Y3

next:
	VBROADCASTSS (SI), Y4
	ADD_SQUARES(0, Y0)
	ADD_SQUARES(32, Y1)
	ADD_SQUARES(64, Y2)
	ADD_SQUARES(96, Y3)
	ADDQ         $4, SI
	ADDQ         $128, DI
	DECQ         CX
	JNZ          next

	VMOVUPS Y0, (DX)
	VMOVUPS Y1, 32(DX)
	VMOVUPS Y2, 64(DX)
	VMOVUPS Y3, 96(DX)
	VZEROUPPER
	RET
