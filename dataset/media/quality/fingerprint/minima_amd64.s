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

// MIX lowers the minima in least to the hashes of the shingle in Z15 under seeds. It overwrites x and t.
#define MIX(seeds, least, x, t) \
	VPXORQ  Z15, seeds, x; \
	VPADDQ  Z12, x, x;     \
	VPSRLQ  $30, x, t;     \
	VPXORQ  t, x, x;       \
	VPMULLQ Z13, x, x;     \
	VPSRLQ  $27, x, t;     \
	VPXORQ  t, x, x;       \
	VPMULLQ Z14, x, x;     \
	VPSRLQ  $31, x, t;     \
	VPXORQ  t, x, x;       \
	VPMINUQ x, least, least

#define BROADCAST512(value, to) MOVQ $value, AX; VPBROADCASTQ AX, to

// func minimaAVX512(shingles []uint64, seeds *[32]uint64)
// Z0 to Z3 have the seeds, and Z4 to Z7 the minima. There must be a shingle.
TEXT ·minimaAVX512(SB), NOSPLIT, $0-32
	MOVQ shingles_base+0(FP), SI
	MOVQ shingles_len+8(FP), CX
	MOVQ seeds+24(FP), DI
	BROADCAST512(0x9e3779b97f4a7c15, Z12)
	BROADCAST512(0xbf58476d1ce4e5b9, Z13)
	BROADCAST512(0x94d049bb133111eb, Z14)
	BROADCAST512(0xffffffffffffffff, Z4)
	VMOVDQA64 Z4, Z5
	VMOVDQA64 Z4, Z6
	VMOVDQA64 Z4, Z7
	VMOVDQU64 (DI), Z0
	VMOVDQU64 64(DI), Z1
	VMOVDQU64 128(DI), Z2
	VMOVDQU64 192(DI), Z3

next:
	VPBROADCASTQ (SI), Z15
	MIX(Z0, Z4, Z8, Z9)
	MIX(Z1, Z5, Z10, Z11)
	MIX(Z2, Z6, Z8, Z9)
	MIX(Z3, Z7, Z10, Z11)
	ADDQ         $8, SI
	DECQ         CX
	JNZ          next

	VMOVDQU64 Z4, (DI)
	VMOVDQU64 Z5, 64(DI)
	VMOVDQU64 Z6, 128(DI)
	VMOVDQU64 Z7, 192(DI)
	VZEROUPPER
	RET
