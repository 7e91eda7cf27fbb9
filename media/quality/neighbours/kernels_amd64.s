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

#define BROADCAST(value, to) MOVL $value, AX; VMOVD AX, X0; VPBROADCASTD X0, to

// LOAD_CHROMA reads four values, doubles each, and subtracts 128.
#define LOAD_CHROMA(from, to) \
	VMOVD      (from), X3; \
	VPUNPCKLBW X3, X3, X3; \
	VPMOVZXBD  X3, to;     \
	VPSUBD     Y8, to, to; \
	ADDQ       $4, from

// STORE_CHANNEL adds the luma to Y3, clips the eight sums to 16 bits, and stores them as float64.
#define STORE_CHANNEL(to) \
	VPADDD       Y0, Y3, Y3;  \
	VPSRAD       $8, Y3, Y3;  \
	VPMAXSD      Y6, Y3, Y3;  \
	VPMINSD      Y7, Y3, Y3;  \
	VEXTRACTI128 $1, Y3, X4;  \
	VCVTDQ2PD    X3, Y3;      \
	VCVTDQ2PD    X4, Y4;      \
	VMOVUPD      Y3, (to);    \
	VMOVUPD      Y4, 32(to);  \
	ADDQ         $64, to

// func convertPairsAVX2(groups int, lumas, cbs, crs *uint8, reds, greens, blues *float64)
// A group is eight pixels. Y0, Y1 and Y2 have their luma, Cb and Cr. There must be a group.
TEXT ·convertPairsAVX2(SB), NOSPLIT, $0-56
	MOVQ  groups+0(FP), CX
	MOVQ  lumas+8(FP), SI
	MOVQ  cbs+16(FP), R8
	MOVQ  crs+24(FP), R9
	MOVQ  reds+32(FP), R10
	MOVQ  greens+40(FP), R11
	MOVQ  blues+48(FP), R12
	VPXOR Y6, Y6, Y6
	BROADCAST(0xffff, Y7)
	BROADCAST(128, Y8)
	BROADCAST(0x10101, Y9)
	BROADCAST(91881, Y10)
	BROADCAST(-22554, Y11)
	BROADCAST(-46802, Y12)
	BROADCAST(116130, Y13)

next:
	VPMOVZXBD (SI), Y0
	VPMULLD   Y9, Y0, Y0
	ADDQ      $8, SI
	LOAD_CHROMA(R8, Y1)
	LOAD_CHROMA(R9, Y2)

	VPMULLD Y10, Y2, Y3
	STORE_CHANNEL(R10)
	VPMULLD Y11, Y1, Y3
	VPMULLD Y12, Y2, Y4
	VPADDD  Y4, Y3, Y3
	STORE_CHANNEL(R11)
	VPMULLD Y13, Y1, Y3
	STORE_CHANNEL(R12)

	DECQ CX
	JNZ  next

	VZEROUPPER
	RET
