#include "textflag.h"

// MULTIPLY multiplies each lane of Y2 by a constant, modulo 2^64. swapped has the constant's halves exchanged.
#define MULTIPLY(constant, swapped) \
	VPMULLD  swapped, Y2, Y3;  \
	VPMULUDQ constant, Y2, Y2; \
	VPSLLQ   $32, Y3, Y4;      \
	VPAND    Y13, Y3, Y3;      \
	VPADDQ   Y4, Y2, Y2;       \
	VPADDQ   Y3, Y2, Y2

#define XORSHIFT(n) VPSRLQ $n, Y2, Y3; VPXOR Y3, Y2, Y2

#define BROADCAST(value, to) MOVQ $value, AX; VMOVQ AX, X2; VPBROADCASTQ X2, to

// func minimaAVX2(shingles []uint64, seeds *[4]uint64)
// Y0 has the seeds, and Y2 the values that are being mixed. There must be a shingle.
TEXT ·minimaAVX2(SB), NOSPLIT, $0-32
	MOVQ shingles_base+0(FP), SI
	MOVQ shingles_len+8(FP), CX
	MOVQ seeds+24(FP), DI
	BROADCAST(0x9e3779b97f4a7c15, Y8)
	BROADCAST(0xbf58476d1ce4e5b9, Y9)
	BROADCAST(0x94d049bb133111eb, Y11)
	BROADCAST(0xffffffff00000000, Y13)
	BROADCAST(0x8000000000000000, Y7) // AVX2 compares only signed numbers, so the minima have their top bit flipped
	BROADCAST(0x7fffffffffffffff, Y1) // the minima
	VPSHUFD $0xb1, Y9, Y10
	VPSHUFD $0xb1, Y11, Y12
	VMOVDQU (DI), Y0

next:
	VPBROADCASTQ (SI), Y2
	VPXOR        Y0, Y2, Y2
	VPADDQ       Y8, Y2, Y2
	XORSHIFT(30)
	MULTIPLY(Y9, Y10)
	XORSHIFT(27)
	MULTIPLY(Y11, Y12)
	XORSHIFT(31)
	VPXOR        Y7, Y2, Y2
	VPCMPGTQ     Y2, Y1, Y3
	VBLENDVPD    Y3, Y2, Y1, Y1
	ADDQ         $8, SI
	DECQ         CX
	JNZ          next

	VPXOR   Y7, Y1, Y1
	VMOVDQU Y1, (DI)
	VZEROUPPER
	RET
