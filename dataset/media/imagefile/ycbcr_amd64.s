#include "go_asm.h"
#include "textflag.h"

#define BROADCAST(value, to) MOVL value, AX; VMOVD AX, X0; VPBROADCASTD X0, to

// LOAD_DOUBLED reads four values, and repeats each.
#define LOAD_DOUBLED(from, to) \
	VMOVD      (from), X3; \
	VPUNPCKLBW X3, X3, X3; \
	VPMOVZXBD  X3, to;     \
	ADDQ       $4, from

#define LOAD(from, to) \
	VPMOVZXBD (from), to; \
	ADDQ      $8, from

// ADD_CHANNEL adds the luma to Y3, clips the eight sums to 16 bits, and adds them, weighted, to a channel.
#define ADD_CHANNEL(to) \
	VPADDD  Y0, Y3, Y3;   \
	VPSRAD  $8, Y3, Y3;   \
	VPMAXSD Y6, Y3, Y3;   \
	VPMINSD Y7, Y3, Y3;   \
	VPMULLD Y14, Y3, Y3;  \
	VPADDD  (to), Y3, Y3; \
	VMOVDQU Y3, (to);     \
	ADDQ    $32, to

// func addGroupsAVX2(lumas []uint8, cbs, crs *uint8, reds, greens, blues *uint32, shift int, weight uint32)
// Y0, Y1 and Y2 have the luma, Cb and Cr of eight pixels. There must be a group.
TEXT ·addGroupsAVX2(SB), NOSPLIT, $0-76
	MOVQ  lumas_base+0(FP), SI
	MOVQ  lumas_len+8(FP), CX
	MOVQ  cbs+24(FP), R8
	MOVQ  crs+32(FP), R9
	MOVQ  reds+40(FP), R10
	MOVQ  greens+48(FP), R11
	MOVQ  blues+56(FP), R12
	MOVQ  shift+64(FP), DX
	VPXOR Y6, Y6, Y6
	BROADCAST($0xffff, Y7)
	BROADCAST($128, Y8)
	BROADCAST($const_lumaFactor, Y9)
	BROADCAST($const_redPerCr, Y10)
	BROADCAST($const_greenPerCb, Y11)
	BROADCAST($const_greenPerCr, Y12)
	BROADCAST($const_bluePerCb, Y13)
	BROADCAST(weight+72(FP), Y14)

next:
	TESTQ DX, DX
	JZ    unshared
	LOAD_DOUBLED(R8, Y1)
	LOAD_DOUBLED(R9, Y2)
	JMP   convert

unshared:
	LOAD(R8, Y1)
	LOAD(R9, Y2)

convert:
	LOAD(SI, Y0)
	VPMULLD Y9, Y0, Y0
	VPSUBD  Y8, Y1, Y1
	VPSUBD  Y8, Y2, Y2

	VPMULLD Y10, Y2, Y3
	ADD_CHANNEL(R10)
	VPMULLD Y11, Y1, Y3
	VPMULLD Y12, Y2, Y4
	VPADDD  Y4, Y3, Y3
	ADD_CHANNEL(R11)
	VPMULLD Y13, Y1, Y3
	ADD_CHANNEL(R12)

	SUBQ $8, CX
	JNZ  next

	VZEROUPPER
	RET
