"""The simulator: Cantera's chemical equilibrium of an adiabatic flame of methane and hydrogen."""

import cantera

SPECIES = "CH4 H2 O2 N2 H2O CO2 CO NO OH H O"
GAS = cantera.Solution(
    thermo="ideal-gas",
    species=[each for each in cantera.Species.list_from_file("gri30.yaml") if each.name in SPECIES.split()],
)


def burn(ratio: float, kelvin: float, bar: float, hydrogen: float, oxygen: float) -> list[float]:
    """The flame's temperature in 1,000 K, and its mole fractions of CO in tenths and of NO in hundredths."""
    GAS.TP = kelvin, bar * 1e5
    GAS.set_equivalence_ratio(ratio, {"CH4": 1 - hydrogen, "H2": hydrogen}, {"O2": oxygen, "N2": 1 - oxygen})
    GAS.equilibrate("HP")
    fractions = dict(zip(GAS.species_names, GAS.X))
    return [GAS.T / 1000, fractions["CO"] * 10, fractions["NO"] * 100]
