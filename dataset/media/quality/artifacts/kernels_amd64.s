#include "textflag.h"

// ADD_PIXEL adds the terms of the pixel at SI and its mirror image at DI to four vectors, and moves on to the next
// pixel. BX points to its basis: eight cosines and eight sines.
#define ADD_PIXEL(cosLow, cosHigh, sinLow, sinHigh) \
	MOVWLZX      (SI), AX;            \
	MOVWLZX      (DI), R8;            \
	LEAL         (AX)(R8*1), R9;      \
	SUBL         AX, R8;              \
	VCVTSI2SDL   R9, X14, X8;         \
	VCVTSI2SDL   R8, X14, X9;         \
	VBROADCASTSD X8, Y8;              \
	VBROADCASTSD X9, Y9;              \
	VMULPD       (BX), Y8, Y10;       \
	VMULPD       32(BX), Y8, Y11;     \
	VMULPD       64(BX), Y9, Y12;     \
	VMULPD       96(BX), Y9, Y13;     \
	VADDPD       Y10, cosLow, cosLow;   \
	VADDPD       Y11, cosHigh, cosHigh; \
	VADDPD       Y12, sinLow, sinLow;   \
	VADDPD       Y13, sinHigh, sinHigh; \
	ADDQ         $2, SI;              \
	SUBQ         $2, DI;              \
	ADDQ         $128, BX

// func transformRowAVX2(bases []basis, pixel, mirror *uint16, sums *[2]basis)
// Y0 to Y3 have the sums of the pixels at even offsets, and Y4 to Y7 those at odd ones. There must be a pixel.
TEXT ·transformRowAVX2(SB), NOSPLIT, $0-48
	MOVQ bases_base+0(FP), BX
	MOVQ bases_len+8(FP), CX
	MOVQ pixel+24(FP), SI
	MOVQ mirror+32(FP), DI
	MOVQ sums+40(FP), DX
	VZEROALL

next:
	ADD_PIXEL(Y0, Y1, Y2, Y3)
	DECQ CX
	JZ   done
	ADD_PIXEL(Y4, Y5, Y6, Y7)
	DECQ CX
	JNZ  next

done:
	VMOVUPD Y0, (DX)
	VMOVUPD Y1, 32(DX)
	VMOVUPD Y2, 64(DX)
	VMOVUPD Y3, 96(DX)
	VMOVUPD Y4, 128(DX)
	VMOVUPD Y5, 160(DX)
	VMOVUPD Y6, 192(DX)
	VMOVUPD Y7, 224(DX)
	VZEROUPPER
	RET

// ACROSS computes eight horizontal second differences of the row at BX, and moves on to the next row.
#define ACROSS(to) \
	VPMOVZXWD (BX), to;   \
	VPMOVZXWD 2(BX), Y4;  \
	VPMOVZXWD 4(BX), Y5;  \
	VPSUBD    Y4, to, to; \
	VPSUBD    Y4, Y5, Y5; \
	VPADDD    Y5, to, to; \
	ADDQ      DX, BX

// ADD_ROW reads the row below, and adds the magnitudes of the vertical second differences to Y3. It overwrites above.
#define ADD_ROW(above, middle, below) \
	ACROSS(below);               \
	VPSUBD middle, above, above; \
	VPSUBD middle, above, above; \
	VPADDD below, above, above;  \
	VPABSD above, above;         \
	VPADDD above, Y3, Y3

// func sumBlocksAVX2(sums []int32, luma *uint16, width int)
// Each sum covers 10 x 10 pixels. There must be a sum.
TEXT ·sumBlocksAVX2(SB), NOSPLIT, $0-40
	MOVQ sums_base+0(FP), DI
	MOVQ sums_len+8(FP), CX
	MOVQ luma+24(FP), SI
	MOVQ width+32(FP), DX
	ADDQ DX, DX

next:
	MOVQ  SI, BX
	VPXOR Y3, Y3, Y3
	ACROSS(Y0)
	ACROSS(Y1)
	ADD_ROW(Y0, Y1, Y2)
	ADD_ROW(Y1, Y2, Y0)
	ADD_ROW(Y2, Y0, Y1)
	ADD_ROW(Y0, Y1, Y2)
	ADD_ROW(Y1, Y2, Y0)
	ADD_ROW(Y2, Y0, Y1)
	ADD_ROW(Y0, Y1, Y2)
	ADD_ROW(Y1, Y2, Y0)

	VEXTRACTI128 $1, Y3, X4
	VPADDD       X4, X3, X3
	VPHADDD      X3, X3, X3
	VPHADDD      X3, X3, X3
	VMOVD        X3, (DI)

	ADDQ $16, SI
	ADDQ $4, DI
	DECQ CX
	JNZ  next

	VZEROUPPER
	RET
