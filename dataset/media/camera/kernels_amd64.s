#include "go_asm.h"
#include "textflag.h"

// In each function, AX counts up to n in CX, a positive multiple of 8. DI is out, and C0 to C3 are the constants.
#define C0 Y8
#define C1 Y9
#define C2 Y10
#define C3 Y11

// STORE writes Y0 to out, and repeats a loop or returns. It aligns the following loop.
#define STORE(loop) \
	VMOVUPS Y0, (DI)(AX*4); \
	ADDQ    $8, AX;         \
	CMPQ    AX, CX;         \
	JLT     loop;           \
	VZEROUPPER;             \
	RET;                    \
	PCALIGN $64

// MIX sets a to mix(a, b, t), and overwrites b.
#define MIX(a, b, t) VSUBPS a, b, b; VMULPS t, b, b; VADDPS b, a, a

#define CASE(op, loop) CMPQ BX, $op; JEQ loop
#define A (SI)(AX*4)
#define B (DX)(AX*4)

// func kernelAVX2(op operation, n int, out, a, b, constants unsafe.Pointer)
TEXT ·kernelAVX2(SB), NOSPLIT, $0-48
	MOVQ op+0(FP), BX
	MOVQ n+8(FP), CX
	MOVQ out+16(FP), DI
	MOVQ a+24(FP), SI
	MOVQ b+32(FP), DX
	MOVQ constants+40(FP), R8
	XORQ AX, AX

	VBROADCASTSS (R8), C0
	VBROADCASTSS 4(R8), C1
	VBROADCASTSS 8(R8), C2
	VBROADCASTSS 12(R8), C3

	CASE(const_opFixedSum, fixedSum)
	CASE(const_opAddScaled, addScaled)
	CASE(const_opLinear, linear)
	CASE(const_opMix, mix)
	CASE(const_opMultiply, multiply)
	CASE(const_opDivide, divide)
	CASE(const_opMin, min)
	CASE(const_opMax, max)
	CASE(const_opClamp, clamp)
	CASE(const_opRound, round)
	CASE(const_opFraction, fraction)
	CASE(const_opClampInts, clampInts)
	UD2
	PCALIGN $64

linear:
	VMULPS A, C0, Y0
	VADDPS C1, Y0, Y0
	STORE(linear)

addScaled:
	VMULPS A, C0, Y0
	VADDPS B, Y0, Y0
	STORE(addScaled)

mix:
	VMOVUPS A, Y0
	VMOVUPS B, Y1
	MIX(Y0, Y1, C0)
	STORE(mix)

multiply:
	VMOVUPS A, Y0
	VMULPS  B, Y0, Y0
	STORE(multiply)

divide:
	VMOVUPS A, Y0
	VDIVPS  B, Y0, Y0
	STORE(divide)

min:
	VMOVUPS A, Y0
	VMINPS  B, Y0, Y0
	STORE(min)

max:
	VMOVUPS A, Y0
	VMAXPS  B, Y0, Y0
	STORE(max)

clamp:
	VMAXPS A, C0, Y0
	VMINPS Y0, C1, Y0
	STORE(clamp)

round:
	VMAXPS     A, C0, Y0
	VMINPS     Y0, C1, Y0
	VMULPS     C2, Y0, Y0
	VADDPS     C3, Y0, Y0
	VCVTTPS2DQ Y0, Y0
	STORE(round)

fraction:
	VCVTDQ2PS A, Y0
	VDIVPS    C0, Y0, Y0
	STORE(fraction)

fixedSum:
	VPMULLD A, C0, Y0
	VPMULLD B, C1, Y1
	VPADDD  Y1, Y0, Y0
	VPADDD  C2, Y0, Y0
	VPSRAVD C3, Y0, Y0
	STORE(fixedSum)

clampInts:
	VPMAXSD A, C0, Y0
	VPMINSD C1, Y0, Y0
	STORE(clampInts)

// SQUARES loads the upper and the lower pairs of pixels at two corners. This is faster than VGATHERDPS.
#define SQUARES(offset, upper, lower) \
	MOVL    offset(R9)(AX*4), R10;     \
	MOVL    (offset+4)(R9)(AX*4), R11; \
	VMOVQ   (BX)(R10*4), upper;        \
	VMOVHPS (BX)(R11*4), upper, upper; \
	VMOVQ   (R8)(R10*4), lower;        \
	VMOVHPS (R8)(R11*4), lower, lower

// MIX_PAIRS mixes the left and right pixels of the eight pairs in a, b, c and d, into a.
#define MIX_PAIRS(a, b, c, d) \
	VINSERTF128 $1, c, a, a;     \
	VINSERTF128 $1, d, b, b;     \
	VSHUFPS     $0xdd, b, a, Y8; \
	VSHUFPS     $0x88, b, a, a;  \
	MIX(a, Y8, A)

// func interpolateAVX2(n int, out, plane, below *float32, corners *int32, across, down *float32)
TEXT ·interpolateAVX2(SB), NOSPLIT, $0-56
	MOVQ n+0(FP), CX
	MOVQ out+8(FP), DI
	MOVQ plane+16(FP), BX
	MOVQ below+24(FP), R8
	MOVQ corners+32(FP), R9
	MOVQ across+40(FP), SI
	MOVQ down+48(FP), DX
	XORQ AX, AX

	// The CPU does not predict a slanted path through the plane, so the row at R12, two further down, is prefetched.
	MOVQ R8, R12
	SUBQ BX, R12
	LEAQ (R8)(R12*2), R12

next:
	SQUARES(0, X0, X4)
	SQUARES(8, X1, X5)
	SQUARES(16, X2, X6)
	SQUARES(24, X3, X7)
	PREFETCHT1 (R12)(R10*4)
	MIX_PAIRS(Y0, Y1, X2, X3)
	MIX_PAIRS(Y4, Y5, X6, X7)
	MIX(Y0, Y4, B)
	STORE(next)

// func splitAVX2(n int, wholes *int32, fractions *float32, terms *float64, offset, origin, last float64)
TEXT ·splitAVX2(SB), NOSPLIT, $0-56
	MOVQ         n+0(FP), CX
	MOVQ         wholes+8(FP), DI
	MOVQ         fractions+16(FP), DX
	MOVQ         terms+24(FP), SI
	VBROADCASTSD offset+32(FP), C0
	VBROADCASTSD origin+40(FP), C1
	VXORPD       C2, C2, C2
	VBROADCASTSD last+48(FP), C3
	XORQ         AX, AX

next:
	VADDPD      (SI)(AX*8), C0, Y0
	VSUBPD      C1, Y0, Y0
	VMAXPD      C2, Y0, Y0
	VMINPD      C3, Y0, Y0
	VCVTTPD2DQY Y0, X1
	VMOVDQU     X1, (DI)(AX*4)
	VCVTDQ2PD   X1, Y1
	VSUBPD      Y1, Y0, Y0
	VCVTPD2PSY  Y0, X0
	VMOVUPS     X0, (DX)(AX*4)
	ADDQ        $4, AX
	CMPQ        AX, CX
	JLT         next
	VZEROUPPER
	RET
