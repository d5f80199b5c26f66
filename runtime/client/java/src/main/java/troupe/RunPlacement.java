package troupe;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import troupe.api.Tasks;

/** The checked labels, costs and patience of a run. */
record RunPlacement(List<String> labels, List<Tasks.Amount> costs, long patienceMs) {
  static final RunPlacement NONE = new RunPlacement(List.of(), List.of(), 0);

  // The server's limits.
  private static final int MAX_LABELS = 16;
  private static final int MAX_COST_LABELS = 64;
  private static final int MAX_COST = 10_000;
  private static final Duration MAX_PATIENCE = Duration.ofDays(3653);
  private static final Pattern LABEL = Pattern.compile("[a-zA-Z0-9_-]{1,64}");
  // The JSON of a placement without labels and costs, and of one label or cost.
  private static final int MAX_FIELD_BYTES = 60;
  private static final int MAX_LABEL_BYTES = 92;

  RunPlacement withLabels(List<String> values) {
    if (values.size() > MAX_LABELS) {
      throw invalid("the run has " + values.size() + " labels; pass at most " + MAX_LABELS);
    }
    return new RunPlacement(values.stream().map(RunPlacement::checked).toList(), costs, patienceMs);
  }

  RunPlacement withCosts(Map<String, Integer> values) {
    if (values.size() > MAX_COST_LABELS) {
      throw invalid("the run has " + values.size() + " costs; pass at most " + MAX_COST_LABELS);
    }
    List<Tasks.Amount> amounts = new TreeMap<String, Integer>(values).entrySet().stream()
        .map(entry -> amountOf(entry.getKey(), entry.getValue())).toList();
    return new RunPlacement(labels, amounts, patienceMs);
  }

  RunPlacement withPatience(Duration value) {
    if (value.isNegative() || value.compareTo(MAX_PATIENCE) > 0) {
      throw invalid("the patience " + value + " is invalid; pass zero to ten years");
    }
    return new RunPlacement(labels, costs, Deadline.millisUp(value));
  }

  boolean isEmpty() {
    return labels.isEmpty() && costs.isEmpty() && patienceMs == 0;
  }

  int maxJsonBytes() {
    return isEmpty() ? 0 : MAX_FIELD_BYTES + MAX_LABEL_BYTES * (labels.size() + costs.size());
  }

  void applyTo(Tasks.RunInputs inputs) {
    if (!labels.isEmpty()) inputs.labels(labels);
    if (!costs.isEmpty()) inputs.costs(costs);
    if (patienceMs != 0) inputs.patienceMs(patienceMs);
  }

  void applyTo(Tasks.StartRunParams request) {
    if (!labels.isEmpty()) request.labels(labels);
    if (!costs.isEmpty()) request.costs(costs);
    if (patienceMs != 0) request.patienceMs(patienceMs);
  }

  private static Tasks.Amount amountOf(String label, int cost) {
    if (cost < 0 || cost > MAX_COST) {
      throw invalid("the cost " + cost + " of " + label + " is invalid; pass 0 to " + MAX_COST);
    }
    return new Tasks.Amount().name(checked(label)).amount(cost);
  }

  private static String checked(String label) {
    if (LABEL.matcher(label).matches()) return label;
    throw invalid("the label \"" + label + "\" is invalid; use 1 to 64 letters, digits, - and _");
  }

  private static TroupeException invalid(String detail) {
    return new TroupeException("bad_request", detail);
  }
}
