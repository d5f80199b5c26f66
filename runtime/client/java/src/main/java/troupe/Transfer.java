package troupe;

import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodySubscriber;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;

/** Records when the parts of one response arrive, which tells a slow link from a silent member. */
final class Transfer {
  private volatile Deadline received; // Null before the response's head.

  /** Returns the time until the response will have paused for {@code limit}; zero before it. */
  Duration untilSilent(Duration limit) {
    Deadline last = received;
    return last == null ? Duration.ZERO : last.plus(limit).remaining();
  }

  <T> BodyHandler<T> tracking(BodyHandler<T> handler) {
    return head -> {
      received = Deadline.now();
      return new Tracker<>(handler.apply(head));
    };
  }

  private final class Tracker<T> implements BodySubscriber<T> {
    private final BodySubscriber<T> body;

    Tracker(BodySubscriber<T> body) {
      this.body = body;
    }

    @Override
    public CompletionStage<T> getBody() {
      return body.getBody();
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      body.onSubscribe(subscription);
    }

    @Override
    public void onNext(List<ByteBuffer> part) {
      received = Deadline.now();
      body.onNext(part);
    }

    @Override
    public void onError(Throwable error) {
      body.onError(error);
    }

    @Override
    public void onComplete() {
      body.onComplete();
    }
  }
}
